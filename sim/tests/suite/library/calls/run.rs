//! Plays one script under one group protocol.

use super::admin;
use super::consumer::{Events, ScriptedConsumer};
use super::producer;
use super::script::{Line, Script};
use super::share_consumer::ScriptedShareConsumer;
use super::words::{self, OK, REFUSED, key, value};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;
use trial::Cluster;
use trial::clients::{Admin, ClientBuilder, ConsumerRecord, Error, GroupMetadata, Kafka, Producer};

/// How long `read`, `await` and `wait` go on.
const PATIENCE: Duration = Duration::from_secs(15);

/// The timeout of each `poll` of a loop.
const POLL: Duration = Duration::from_millis(100);

type LaterResult = Pin<Box<dyn Future<Output = Result<String, Error>>>>;

/// Something that a script has named.
#[expect(clippy::large_enum_variant, reason = "a script names only a few things")]
enum Named {
    Producer(Producer),
    Consumer(ScriptedConsumer),
    ShareConsumer(ScriptedShareConsumer),
    Admin(Admin),
    Pending(LaterResult),
    Finished(String),
}

impl Named {
    /// Returns the name of a client's node.
    fn node(&self) -> Option<String> {
        match self {
            Named::Producer(producer) => Some(producer.to_string()),
            Named::Consumer(scripted) => Some(scripted.consumer.to_string()),
            Named::ShareConsumer(scripted) => Some(scripted.consumer.to_string()),
            _ => None,
        }
    }

    fn unshown(&self) -> &RefCell<Vec<ConsumerRecord>> {
        match self {
            Named::Consumer(scripted) => &scripted.unshown,
            Named::ShareConsumer(scripted) => &scripted.unshown,
            _ => panic!("only a consumer polls"),
        }
    }

    fn consumer(&self) -> &ScriptedConsumer {
        let Named::Consumer(scripted) = self else { panic!("the script needs a consumer here") };
        scripted
    }

    async fn poll(&self, timeout: Duration) -> Result<(), Error> {
        let records = match self {
            Named::ShareConsumer(scripted) => scripted.poll(timeout).await?,
            other => other.consumer().consumer.poll(timeout).await?,
        };
        self.unshown().borrow_mut().extend(records);
        Ok(())
    }
}

pub struct Run<'a> {
    kafka: Kafka,
    script: &'a Script,
    protocol: &'a str,
    names: BTreeMap<String, Named>,
    /// The clients whose names others have taken. They keep running, as Java's do.
    replaced: Vec<Named>,
    events: Events,
}

impl<'a> Run<'a> {
    pub fn new(kafka: Kafka, script: &'a Script, protocol: &'a str) -> Run<'a> {
        // A step can name only a user that a client has had.
        for user in script.lines.iter().flat_map(Line::words).filter(|word| key(word) == "sasl.username") {
            drop(kafka.producer().set("sasl.username", value(user)).create().expect("a producer"));
        }
        Run {
            kafka,
            script,
            protocol,
            names: BTreeMap::new(),
            replaced: Vec::new(),
            events: Events::default(),
        }
    }

    /// Plays a line, and returns its result if it is a call.
    pub fn play(&mut self, cluster: &mut Cluster<'_>, line: &Line) -> Option<String> {
        match line.words().as_slice() {
            ["set", ..] => {}
            ["step", ..] => {
                let mut step = line.text["step".len()..].to_owned();
                for (name, node) in self.names.iter().filter_map(|(name, named)| Some((name, named.node()?)))
                {
                    step = step.replace(&format!("\"@{name}\""), &format!("\"{node}\""));
                }
                cluster.step(step);
            }
            ["fill", to, values @ ..] => {
                cluster.step(serde_json::json!({"produce": {"to": to, "values": values}}));
                cluster.step(serde_json::json!({"run_until": {"acked": values.last()}}));
            }
            ["sleep", duration] => cluster.run_for(words::duration(duration)),
            words => {
                let result = cluster.block_on(self.timed(words));
                let mut events = self.events.take();
                events.sort_by(|one, other| one.0.cmp(&other.0));
                let events: Vec<String> =
                    events.iter().map(|(name, event)| format!("{name} {event}")).collect();
                return Some(if events.is_empty() {
                    result
                } else {
                    format!("{result} [{}]", events.join("; "))
                });
            }
        }
        None
    }

    async fn timed(&mut self, line: &[&str]) -> String {
        let ["timed", duration, line @ ..] = line else { return words::result(self.call(line).await) };
        let start = self.kafka.now();
        let result = words::result(self.call(line).await);
        let class = match (self.kafka.now() - start).div_duration_f64(words::duration(duration)) {
            ..0.75 => "sooner",
            0.75..1.75 => "held",
            _ => "held longer",
        };
        format!("{result} ({class})")
    }

    async fn call(&mut self, line: &[&str]) -> Result<String, Error> {
        let [name, method, arguments @ ..] = line else { panic!("{line:?} is no call") };
        match *method {
            "=" => {
                let Ok(named) = self.create(name, arguments[0], &arguments[1..]) else {
                    return Ok(REFUSED.to_owned());
                };
                self.replaced.extend(self.names.insert((*name).to_owned(), named));
                // A `send` that blocks holds the application at its next `await`.
                self.kafka.sleep(Duration::ZERO).await;
                Ok(OK.to_owned())
            }
            "await" => self.await_partitions(name, arguments[0]).await,
            "wait" => Ok(self.wait(name, PATIENCE).await),
            "peek" => Ok(self.wait(name, Duration::ZERO).await),
            "poll" | "poll-for" | "read" => self.poll(&self.names[*name], method, arguments[0]).await,
            _ => match &self.names[*name] {
                Named::Producer(producer) if *method == "send-offsets" => {
                    let member = match arguments[0].strip_prefix("group=") {
                        Some(group) => GroupMetadata::new(group),
                        None => {
                            self.names[arguments[0]].consumer().member.borrow().clone().expect("a member")
                        }
                    };
                    producer::send_offsets(producer, &member, &arguments[1..]).await
                }
                Named::Producer(producer) => producer::call(producer, method, arguments).await,
                Named::Consumer(scripted) => scripted.call(method, arguments).await,
                Named::ShareConsumer(scripted) => scripted.call(&self.kafka, method, arguments).await,
                Named::Admin(admin) => admin::call(admin, method, arguments).await,
                Named::Pending(_) | Named::Finished(_) => panic!("a pending result has no call {method}"),
            },
        }
    }

    fn create(&self, name: &str, kind: &str, words: &[&str]) -> Result<Named, Error> {
        let mut settings = self.settings(name, kind, words);
        Ok(match kind {
            "producer" => Named::Producer(with(self.kafka.producer(), &settings).create()?),
            "consumer" => {
                let consumer = with(self.kafka.consumer_without_group(), &settings).create()?;
                Named::Consumer(ScriptedConsumer::new(name, consumer, &self.events))
            }
            "share-consumer" => {
                let builder = self.kafka.share_consumer(&settings.remove("group.id").expect("a group"));
                Named::ShareConsumer(ScriptedShareConsumer::new(with(builder, &settings).create()?))
            }
            "admin" => Named::Admin(match settings.get("default.api.timeout.ms") {
                Some(millis) => self.kafka.admin().with_timeout(words::duration(&format!("{millis}ms"))),
                None => self.kafka.admin(),
            }),
            client => Named::Pending(match (&self.names[client], words[0]) {
                (Named::Producer(producer), "send") => Box::pin(producer::send(producer, &words[1..])),
                (other, method) => Box::pin(other.consumer().commit_async(method, &words[1..])),
            }),
        })
    }

    fn settings(&self, name: &str, kind: &str, given: &[&str]) -> BTreeMap<String, String> {
        let mut settings = BTreeMap::from([("client.id".to_owned(), name.to_owned())]);
        if kind == "consumer" && !self.protocol.is_empty() {
            settings.insert("group.protocol".to_owned(), self.protocol.to_owned());
        }
        let defaults = self.script.defaults.iter().map(Line::words).filter(|words| words[1] == kind);
        for word in defaults.flat_map(|words| words.into_iter().skip(2)).chain(given.iter().copied()) {
            let (protocol, setting) = key(word).split_once(':').unwrap_or((self.protocol, key(word)));
            if let Some(removed) = word.strip_prefix('-') {
                settings.remove(removed);
            } else if protocol == self.protocol && word.contains('=') {
                settings.insert(setting.to_owned(), value(word).to_owned());
            }
        }
        settings
    }

    /// Returns a pending result, or `pending` if it does not come in time.
    async fn wait(&mut self, name: &str, longest: Duration) -> String {
        let named = self.names.get_mut(name).expect("the script has named the result");
        if let Named::Pending(future) = named {
            let mut timeout = self.kafka.sleep(longest);
            let result = poll_fn(|context| match future.as_mut().poll(context) {
                Poll::Ready(result) => Poll::Ready(Some(result)),
                Poll::Pending => Pin::new(&mut timeout).poll(context).map(|()| None),
            });
            let Some(result) = result.await else { return "pending".to_owned() };
            *named = Named::Finished(words::result(result));
        }
        let Named::Finished(result) = named else { panic!("{name} is no result") };
        result.clone()
    }

    /// Polls the consumers in turn until a condition holds, a `poll` throws or the time is over.
    async fn poll_until(
        &self,
        all: &[&Named],
        longest: Duration,
        is_done: impl Fn() -> bool,
    ) -> Result<(), Error> {
        let deadline = self.kafka.now() + longest;
        while !is_done() && self.kafka.now() < deadline {
            for consumer in all {
                consumer.poll(POLL).await?;
            }
        }
        Ok(())
    }

    async fn poll(&self, consumer: &Named, method: &str, argument: &str) -> Result<String, Error> {
        match method {
            "poll" => consumer.poll(words::duration(argument)).await?,
            "poll-for" => self.poll_until(&[consumer], words::duration(argument), || false).await?,
            _ => {
                let count: usize = argument.parse().expect("a number of records");
                self.poll_until(&[consumer], PATIENCE, || consumer.unshown().borrow().len() >= count).await?;
            }
        }
        Ok(words::records(consumer.unshown().take()))
    }

    async fn await_partitions(&self, names: &str, wanted: &str) -> Result<String, Error> {
        let all: Vec<&Named> = names.split(',').map(|name| &self.names[name]).collect();
        let counts = || {
            let counts = all.iter().map(|named| named.consumer().consumer.assignment().len().to_string());
            counts.collect::<Vec<_>>().join(",")
        };
        self.poll_until(&all, PATIENCE, || counts() == wanted).await?;
        Ok(counts())
    }
}

fn with<C>(builder: ClientBuilder<C>, settings: &BTreeMap<String, String>) -> ClientBuilder<C> {
    settings.iter().fold(builder, |builder, (setting, value)| builder.set(setting, value))
}
