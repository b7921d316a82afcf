services:
  depot: { run: python3 parcels.py, port: 18083 }
feed:
  puts: { run: "curl -sf -m 30 --noproxy '*' -X PUT depot:18083/parcels/{id}", rate: 1 }
stores:
  parcels: curl -sf -m 30 --noproxy '*' depot:18083/parcels
expect:
  - puts:parcels:exactly-once
