import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { after, afterEach, before, beforeEach, describe, it } from "node:test";
import { Kafka, Partitioners, logLevel } from "kafkajs";
import { startCluster } from "trial-kafka";

describe("a consumer group", { timeout: 60_000 }, () => {
  let trial;
  before(async () => {
    trial = await startCluster();
  });
  beforeEach(() => trial.reset());
  afterEach(() => trial.check());
  after(() => trial?.close());

  it("keeps reading after the partition's leader shuts down", async (t) => {
    await trial.steps({ create_topic: { topic: "orders", assignment: [[0, 1, 2]] } });
    const kafka = new Kafka({ clientId: "shop", brokers: trial.brokers, logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 100 });
    t.after(() => Promise.all([producer.disconnect(), consumer.disconnect()]));
    await Promise.all([producer.connect(), consumer.connect()]);

    // Each record is emitted as an event that is named after its value.
    const received = new EventEmitter();
    await consumer.subscribe({ topic: "orders", fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => received.emit(String(message.value)) });
    const sendAndReceive = (value) =>
      Promise.all([once(received, value), producer.send({ topic: "orders", messages: [{ value }] })]);

    await sendAndReceive("before");
    await trial.steps({ shutdown: "leader of orders-0" }, { run_until: { not: { alive: "broker-0" } } });
    await sendAndReceive("after");

    const verdict = await trial.verdict();
    assert.equal(verdict.records.acknowledged, 2);
  });
});
