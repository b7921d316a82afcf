env: { PGHOST: 127.0.0.1, PGPORT: 15432, PGUSER: postgres }
with:
  init: { run: "sh postgres.sh init {dir}/pg", once: true }
  db: { run: "sh postgres.sh run {dir}/pg", port: 15432, ready: pg_isready }
  tables: { run: psql -v ON_ERROR_STOP=1 -f tables.sql, once: true }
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
