//! The calls of a consumer, and its rebalance listener.

use super::words::{self, OK};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use trial::clients::{ApplicationResult, Consumer, ConsumerRecord, Error, GroupMetadata, Rebalance};

/// The invocations of listeners during the present line, each with the name of its consumer.
pub type Events = Rc<RefCell<Vec<(String, String)>>>;

pub struct ScriptedConsumer {
    pub consumer: Consumer,
    /// The records that a loop has got, and that no result has shown yet.
    pub unshown: RefCell<Vec<ConsumerRecord>>,
    /// The result of the last call of `group-metadata`.
    pub member: RefCell<Option<GroupMetadata>>,
    listener: Rc<Listener>,
}

struct Listener {
    name: String,
    events: Events,
    /// The line that the listener plays for each event.
    reactions: RefCell<BTreeMap<String, Vec<String>>>,
}

impl Listener {
    async fn react(&self, consumer: &Consumer, rebalance: Rebalance) -> ApplicationResult {
        let (event, partitions) = match rebalance {
            Rebalance::Assigned(partitions) => ("assigned", partitions),
            Rebalance::Revoked(partitions) => ("revoked", partitions),
            Rebalance::Lost(partitions) => ("lost", partitions),
            other => panic!("the recorder has no name for {other:?}"),
        };
        let reaction = self.reactions.borrow().get(event).cloned().unwrap_or_default();
        let reaction: Vec<&str> = reaction.iter().map(String::as_str).collect();
        let outcome = match reaction.as_slice() {
            [] => String::new(),
            ["throw"] => ": throws".to_owned(),
            [name, method, arguments @ ..] if *name == self.name => {
                format!(": {}", words::result(call(consumer, method, arguments).await))
            }
            other => panic!("a listener cannot play {other:?}"),
        };
        self.events
            .borrow_mut()
            .push((self.name.clone(), format!("{event} {}{outcome}", words::sorted(partitions))));
        if reaction == ["throw"] { Err("the script throws".into()) } else { Ok(()) }
    }
}

impl ScriptedConsumer {
    pub fn new(name: &str, consumer: Consumer, events: &Events) -> ScriptedConsumer {
        let listener =
            Listener { name: name.to_owned(), events: Rc::clone(events), reactions: RefCell::default() };
        ScriptedConsumer {
            consumer,
            unshown: RefCell::default(),
            member: RefCell::default(),
            listener: Rc::new(listener),
        }
    }

    pub async fn call(&self, method: &str, arguments: &[&str]) -> Result<String, Error> {
        match method {
            "on" => {
                let line = arguments[1..].iter().map(|word| (*word).to_owned()).collect();
                self.listener.reactions.borrow_mut().insert(arguments[0].to_owned(), line);
            }
            "listen" => {
                let listener = Rc::clone(&self.listener);
                let react =
                    async move |consumer: &Consumer, event: Rebalance| listener.react(consumer, event).await;
                self.consumer.subscribe_with_listener(arguments, react).await?;
            }
            "group-metadata" => {
                let member = self.consumer.group_metadata()?;
                self.member.replace(Some(member.clone()));
                return Ok(format!(
                    "group={} member={} generation={} instance={}",
                    member.group_id,
                    if member.member_id.is_empty() { "none" } else { "some" },
                    if member.generation_id > 0 {
                        "some".to_owned()
                    } else {
                        member.generation_id.to_string()
                    },
                    member.group_instance_id.as_deref().unwrap_or("none"),
                ));
            }
            _ => return call(&self.consumer, method, arguments).await,
        }
        Ok(OK.to_owned())
    }

    /// Calls `commitAsync`, and returns a future that is ready when the callback has run.
    pub fn commit_async(
        &self,
        method: &str,
        arguments: &[&str],
    ) -> impl Future<Output = Result<String, Error>> + use<> {
        let result: Rc<RefCell<Option<Result<(), Error>>>> = Rc::default();
        let place = Rc::clone(&result);
        let callback = move |committed: Result<(), Error>| drop(place.replace(Some(committed)));
        let started = match method {
            "commit" => self.consumer.commit_async_with_callback(callback),
            "commit-offsets" => {
                self.consumer.commit_offsets_async_with_callback(words::offsets(arguments), callback)
            }
            _ => panic!("no call {method} has a later result"),
        };
        async move {
            started?;
            let committed = std::future::poll_fn(|_| {
                result.take().map_or(std::task::Poll::Pending, std::task::Poll::Ready)
            });
            committed.await.map(|()| OK.to_owned())
        }
    }
}

/// Makes one of the calls that a listener can make too.
async fn call(consumer: &Consumer, method: &str, arguments: &[&str]) -> Result<String, Error> {
    let number = |index: usize| arguments[index].parse::<i64>().expect("a number");
    let done = |()| OK.to_owned();
    match method {
        "subscribe" => consumer.subscribe(arguments).await.map(done),
        "subscribe-pattern" => consumer.subscribe_to_pattern(arguments[0]).await.map(done),
        "unsubscribe" => consumer.unsubscribe().await.map(done),
        "assign" => consumer.assign(arguments).await.map(done),
        "seek" => consumer.seek(arguments[0], number(1)).await.map(done),
        "seek-to-beginning" => consumer.seek_to_beginning(arguments).await.map(done),
        "seek-to-end" => consumer.seek_to_end(arguments).await.map(done),
        "pause" => consumer.pause(arguments).await.map(done),
        "resume" => consumer.resume(arguments).await.map(done),
        "commit" => consumer.commit_sync().await.map(done),
        "commit-offsets" => consumer.commit_offsets_sync(words::offsets(arguments)).await.map(done),
        "close" => consumer.close().await.map(done),
        "assignment" => Ok(words::sorted(consumer.assignment())),
        "paused" => Ok(words::sorted(consumer.paused())),
        "position" => consumer.position(arguments[0]).await.map(|offset| offset.to_string()),
        "committed" => consumer.committed(arguments).await.map(words::pairs),
        "beginning-offsets" => consumer.beginning_offsets(arguments).await.map(words::pairs),
        "end-offsets" => consumer.end_offsets(arguments).await.map(words::pairs),
        "offsets-for-times" => consumer.offsets_for_times(&arguments[1..], number(0)).await.map(words::pairs),
        "partitions-for" => consumer.partitions_for(arguments[0]).await.map(words::sorted),
        _ => panic!("a consumer has no call {method}"),
    }
}
