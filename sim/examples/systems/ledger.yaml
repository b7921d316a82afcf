env: { PGHOST: 127.0.0.1, PGPORT: 15432, PGUSER: postgres }
with:
  init: { run: "sh postgres.sh init {dir}/pg", once: true }
  db: { run: "sh postgres.sh run {dir}/pg", port: 15432, ready: pg_isready }
  tables: { run: psql -v ON_ERROR_STOP=1 -f tables.sql, once: true }
services:
  ledger: { run: python ledger.py, instances: 2 }
feed:
  payments: { value: '{"id": "{id}", "cents": 100}', rate: 5 }
stores:
  bookings: psql -Atc 'select payment from bookings'
expect:
  - payments:bookings:exactly-once
check: test "$(psql -Atc 'select cents / 100 from account')" -eq "$(wc -l < "$TRIAL_ACCEPTED")"
