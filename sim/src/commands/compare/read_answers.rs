//! Reads the result that an operation had on the real cluster, in the words of [`super::answers`].

use super::answers::{directories, epoch_end, in_words, log_ends, or_nothing, read, reassignment, settings};
use super::facts::NOTHING;
use super::operation::Operation;
use super::reader::At;
use kafka::ids::Offset;
use simulator::language::syntax::problem::Found;

/// Returns the result that an operation had on the real cluster, if the recording includes it.
pub(super) fn recorded(operation: &Operation, of: &At<'_>, beside: &At<'_>) -> Result<Option<String>, Found> {
    let result = || of.get("told").or_else(|| beside.get("told"));
    Ok(match operation {
        Operation::Produce { .. } => result().map(|result| sends(&result)).transpose()?,
        Operation::Transaction(asked) if asked.sends() => {
            result().map(|result| sends(&result)).transpose()?
        }
        Operation::Transaction(_) => result().map(|result| outcome(&result)).transpose()?,
        Operation::EpochEnds(..) => Some(epoch_ends(&beside.need("answers")?)?),
        Operation::ReadAll(_, reports_end) => {
            let values = beside.get("values").map(|values| values.texts()).transpose()?;
            let end = beside.get("endOffset").map(|end| end.integer()).transpose()?;
            values.map(|values| read(&values, end.filter(|_| *reports_end).map(Offset)))
        }
        Operation::Directories => Some(directories(of.each_node(At::texts)?)),
        Operation::MetadataLogEnds => {
            let end_offset = |end: &At<'_>| {
                let [_, offset] = end.list()?.try_into().map_err(|_| {
                    end.bad(
                        "expected the end of a node's metadata log as a list of two numbers: a leader \
                         epoch and an end offset",
                    )
                })?;
                offset.integer()
            };
            Some(log_ends(of.each_node(end_offset)?))
        }
        Operation::ListReassignments => {
            let one = |(partition, moving): (&str, At<'_>)| {
                moving.only(&["replicas", "adding", "removing"])?;
                let ids = |key| moving.get(key).map_or(Ok(Vec::new()), |ids| ids.ids());
                Ok(reassignment(partition, ids("replicas")?, ids("adding")?, ids("removing")?))
            };
            let all = of.entries()?.into_iter().map(one).collect::<Result<Vec<_>, Found>>()?;
            Some(or_nothing(all))
        }
        Operation::SettingsOf(_) => Some(settings(beside.need("by_broker")?.each_node(At::settings)?)),
        Operation::DescribeGroup(_) => Some(recorded_group(of, beside)?),
        tool if tool.is_tool() => result().map(|result| outcome(&result)).transpose()?,
        _ => None,
    })
}

/// Parses the result that an operation had on the real cluster. The result is `"ok"` or an error, given either once or
/// for each partition. If there are several errors, the first is used.
fn outcome(at: &At<'_>) -> Result<String, Found> {
    if at.value.is_string() {
        return match at.text()? {
            "ok" => Ok(NOTHING.to_owned()),
            other => Ok(other.to_owned()),
        };
    }
    if let Some(error) = at.get("error") {
        at.only(&["error", "message", "cause"])?;
        return Ok(error.text()?.to_owned());
    }
    for (_, one) in at.entries()? {
        let result = outcome(&one)?;
        if result != NOTHING {
            return Ok(result);
        }
    }
    Ok(NOTHING.to_owned())
}

fn sends(at: &At<'_>) -> Result<String, Found> {
    let one = |result: &At<'_>| {
        result.only(&["offset", "error", "message", "cause", "after_ms"])?;
        match (result.get("offset"), result.get("error")) {
            (Some(offset), None) => Ok(format!("offset {}", offset.integer()?)),
            (None, Some(error)) => Ok(error.text()?.to_owned()),
            _ => Err(result.bad("a send result must have exactly one of `offset` and `error`")),
        }
    };
    Ok(at.each(one)?.join(", "))
}

fn epoch_ends(at: &At<'_>) -> Result<String, Found> {
    let one = |one: &At<'_>| {
        one.only(&["error", "askedEpoch", "epoch", "endOffset"])?;
        let error = one.get("error").map_or(Ok(0), |error| error.integer())?;
        let epoch = one.get("epoch").map(|epoch| epoch.integer()).transpose()?;
        let end = one.get("endOffset").map_or(Ok(-1), |end| end.integer())?;
        Ok(format!("{}: {}", one.need("askedEpoch")?.id()?, epoch_end(error, epoch, end)))
    };
    Ok(at.each(one)?.join("; "))
}

/// Formats a consumer group as it was described on the real cluster: state, coordinator, assignments and committed
/// offsets.
pub(super) fn recorded_group(of: &At<'_>, beside: &At<'_>) -> Result<String, Found> {
    if let Some(error) = of.get("error") {
        return Ok(error.text()?.to_owned());
    }
    of.only(&["state", "coordinator", "members", "memberIds"])?;
    let partitions = |(name, list): (&str, At<'_>)| Ok((name.to_owned(), list.texts()?));
    let members = of.get("members").map_or(Ok(Vec::new()), |all| all.entries())?;
    let members = members.into_iter().map(partitions).collect::<Result<Vec<_>, Found>>()?;
    let committed = |(name, one): (&str, At<'_>)| {
        one.only(&["offset", "leaderEpoch"])?;
        Ok((name.to_owned(), one.need("offset")?.integer()?))
    };
    let offsets = beside.get("offsets").map_or(Ok(Vec::new()), |all| all.entries())?;
    let offsets = offsets.into_iter().map(committed).collect::<Result<Vec<_>, Found>>()?;
    let coordinator = of.get("coordinator").map_or(Ok(-1), |id| id.id())?;
    Ok(in_words(of.need("state")?.text()?, coordinator, members, offsets))
}
