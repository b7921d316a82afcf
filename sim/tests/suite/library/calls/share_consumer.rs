//! The calls of a share consumer.

use super::words::OK;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use trial::clients::{AcknowledgeType, ConsumerRecord, Error, Kafka, ShareConsumer};

pub struct ScriptedShareConsumer {
    pub consumer: ShareConsumer,
    /// The records that a loop has got, and that no result has shown yet.
    pub unshown: RefCell<Vec<ConsumerRecord>>,
    /// The last delivery of each value.
    delivered: RefCell<BTreeMap<String, ConsumerRecord>>,
}

impl ScriptedShareConsumer {
    pub fn new(consumer: ShareConsumer) -> ScriptedShareConsumer {
        ScriptedShareConsumer { consumer, unshown: RefCell::default(), delivered: RefCell::default() }
    }

    pub async fn poll(&self, timeout: Duration) -> Result<Vec<ConsumerRecord>, Error> {
        let records = self.consumer.poll(timeout).await?;
        self.delivered.borrow_mut().extend(records.iter().map(|record| (record.text(), record.clone())));
        Ok(records)
    }

    pub async fn call(&self, kafka: &Kafka, method: &str, arguments: &[&str]) -> Result<String, Error> {
        match method {
            "subscribe" => self.consumer.subscribe(arguments).await?,
            "accept" => self.acknowledge(arguments, AcknowledgeType::Accept).await?,
            "release" => self.acknowledge(arguments, AcknowledgeType::Release).await?,
            "reject" => self.acknowledge(arguments, AcknowledgeType::Reject).await?,
            "renew" => self.acknowledge(arguments, AcknowledgeType::Renew).await?,
            "commit" => self.consumer.commit_sync().await?,
            "commit-async" => {
                // Java's call returns nothing, so only an exception that it throws at once counts.
                let mut pending = std::pin::pin!(self.consumer.commit_async());
                kafka.sleep(Duration::ZERO).await;
                if let Poll::Ready(result) = pending.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                    result?;
                }
            }
            "close" => self.consumer.close().await?,
            _ => panic!("a share consumer has no call {method}"),
        }
        Ok(OK.to_owned())
    }

    async fn acknowledge(&self, values: &[&str], kind: AcknowledgeType) -> Result<(), Error> {
        for value in values {
            let record = self.delivered.borrow().get(*value).cloned().expect("the record was delivered");
            self.consumer.acknowledge(&record, kind).await?;
        }
        Ok(())
    }
}
