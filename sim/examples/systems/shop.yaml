with:
  db: { postgres: 15432, init: tables.sql }
services:
  api: { run: python shop.py api, port: 18080, instances: 2 }
  relay: python shop.py relay
feed:
  posts: { run: "curl -sf -m 10 --noproxy '*' -X PUT 127.0.0.1:18080/orders/{id}" }
stores:
  rows: psql -Atc 'select id from orders'
expect:
  - posts:rows:exactly-once
  - rows:placed:at-least-once
  - placed:rows:at-least-once
