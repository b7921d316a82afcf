name: shop

x-shop: &shop
  build: .
  depends_on: [kafka, db]
  restart: on-failure
  environment:
    BOOTSTRAP_SERVERS: kafka:9092
    DATABASE_URL: postgres://shop:only-for-development@db/shop

services:
  kafka:
    image: apache/kafka:4.4.0
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  db:
    image: postgres:18
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: only-for-development
    volumes:
      - ./tables.sql:/docker-entrypoint-initdb.d/tables.sql
  api:
    <<: *shop
    command: [api]
    ports: ["127.0.0.1:8080:8080"]
  relay:
    <<: *shop
    command: [relay]
