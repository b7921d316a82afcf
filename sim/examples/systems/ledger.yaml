with:
  db: { postgres: 15432, init: tables.sql }
services:
  ledger: { run: python ledger.py, instances: 2 }
feed:
  payments: { value: '{"id": "{id}", "cents": 100}', rate: 5 }
stores:
  bookings: psql -Atc 'select payment from bookings'
expect:
  - payments:bookings:exactly-once
check: test "$(psql -Atc 'select cents / 100 from account')" -eq "$(wc -l < "$TRIAL_ACCEPTED")"
