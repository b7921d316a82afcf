//! Tests of `simulator::programs::system`.

use kafka::time::Time;
use simulator::base::facts::MessageRuleId;
use simulator::base::real_programs::instance::InstanceId;
use simulator::base::real_programs::system::{Caller, Direction, ExchangeFault, Hit, Transfer};
use simulator::programs::system::Waiting;

/// Returns the position of the word that a fault hits. A word is the digit of its caller and connection, `>` for a
/// request or `<` for a reply, and `+` if it has an id. A word takes 300 ms.
fn hit(direction: Direction, after_id: Option<u8>, words: &str) -> Option<usize> {
    let server = "db".parse().unwrap();
    let hit = Hit::Exchange(ExchangeFault::Lose(direction));
    let mut waiting = Waiting { rule: MessageRuleId(0), server, hit, after_id, pursuit: None };
    words.split(' ').zip(0..).position(|(word, index)| {
        let number = word[..1].parse().unwrap();
        let transfer = Transfer {
            connection: u64::from(number),
            caller: Caller::Instance(InstanceId::of_command(number)),
            server,
            callee: None,
            direction: if word.contains('>') { Direction::Request } else { Direction::Reply },
            is_first: true,
            is_http: false,
            subject: None,
            ids: Vec::from_iter(word.contains('+').then(|| "id".into())),
        };
        waiting.reaches(&transfer, Time(index * 300_000))
    })
}

#[test]
fn a_fault_counts_the_exchanges_of_the_caller_that_has_had_an_id() {
    let words = "1> 1< 1>+ 2> 2< 1< 1> 1< 1> 1<";
    assert_eq!(hit(Direction::Request, None, words), Some(0));
    assert_eq!(hit(Direction::Request, Some(0), words), Some(2));
    assert_eq!(hit(Direction::Reply, Some(0), words), Some(5));
    assert_eq!(hit(Direction::Request, Some(1), words), Some(6));
    assert_eq!(hit(Direction::Reply, Some(2), words), Some(9));
    assert_eq!(hit(Direction::Request, Some(0), "1> 1<+ 1>"), Some(2));
    assert_eq!(hit(Direction::Reply, Some(0), "1> 1< 2>"), None);
}

#[test]
fn a_fault_gives_up_a_caller_that_has_fallen_silent() {
    assert_eq!(hit(Direction::Reply, Some(0), "1>+ 2> 2< 2> 2< 2> 2< 2>+ 2<"), Some(8));
}
