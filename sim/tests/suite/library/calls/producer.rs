//! The calls of a producer.

use super::words::{self, OK, key, value};
use trial::clients::{Error, GroupMetadata, Producer, ProducerRecord};

pub async fn call(producer: &Producer, method: &str, arguments: &[&str]) -> Result<String, Error> {
    match method {
        "send" => return send(producer, arguments).await,
        "flush" => producer.flush().await?,
        "init" => producer.init_transactions().await?,
        "begin" => producer.begin_transaction().await?,
        "commit" => producer.commit_transaction().await?,
        "abort" => producer.abort_transaction().await?,
        "close" => producer.close().await?,
        _ => panic!("a producer has no call {method}"),
    }
    Ok(OK.to_owned())
}

pub async fn send_offsets(
    producer: &Producer,
    member: &GroupMetadata,
    offsets: &[&str],
) -> Result<String, Error> {
    producer.send_offsets_to_transaction(words::offsets(offsets), member).await.map(|()| OK.to_owned())
}

/// Calls `send` at once, and returns the future of its result.
pub fn send(producer: &Producer, arguments: &[&str]) -> impl Future<Output = Result<String, Error>> + use<> {
    let pending = producer.send(record(arguments));
    async move {
        let sent = pending.await?;
        Ok(sent.offset.map_or(sent.partition.clone(), |offset| format!("{}@{offset}", sent.partition)))
    }
}

fn record(arguments: &[&str]) -> ProducerRecord {
    let [to, text, options @ ..] = arguments else { panic!("`send` takes a topic and a value") };
    let numbered = to.rsplit_once('-').and_then(|(topic, number)| Some((topic, number.parse::<u32>().ok()?)));
    let topic = numbered.map_or(*to, |(topic, _)| topic);
    let option = |name: &str| options.iter().find(|option| key(option) == name).map(|option| value(option));
    let mut record = match *text {
        "null" => ProducerRecord::tombstone(topic, option("key").expect("a tombstone has a key")),
        text => {
            ProducerRecord::new(topic, text.repeat(option("times").map_or(1, |times| times.parse().unwrap())))
        }
    };
    if let Some((_, number)) = numbered {
        record = record.partition(number);
    }
    for option in options {
        record = match (key(option), value(option)) {
            ("key", given) => record.key(given),
            ("timestamp", given) => record.timestamp(given.parse().expect("milliseconds")),
            ("header", given) => {
                let (name, value) = given.split_once(':').expect("a name and a value");
                record.header(name, value)
            }
            ("times", _) => record,
            (other, _) => panic!("a record has no {other}"),
        };
    }
    record
}
