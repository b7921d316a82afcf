env: { ORDERS: "{dir}/orders" }
with:
  file: { run: 'touch "$ORDERS"', once: true }
  gateway:
    stub: 18090
    answers:
      POST /charges/*: { status: 201, body: '{"charged": "{id}"}' }
  registry: { registry: 18081 }
services:
  checkout: { run: python3 checkout.py, port: 18080, env: { GATEWAY: "127.0.0.1:18090" } }
feed:
  puts: { run: "curl -sf -m 30 --noproxy '*' -X PUT 127.0.0.1:18080/orders/{id}", rate: 1 }
stores:
  orders: cat "$ORDERS"
expect:
  - puts:orders:exactly-once
  - puts:gateway:exactly-once
check: test "$(wc -l < "$ORDERS")" -ge "$(wc -l < "$TRIAL_ACCEPTED")"
