//! Functions for the flexible encoding of the records that coordinators of Kafka 4.0 and later write.

use crate::messages::schema::{Malformed, Reader, Writer};
use bytes::Bytes;

/// Returns the bytes of a tagged field.
pub(crate) fn nested(write: impl FnOnce(&mut Writer)) -> Bytes {
    let mut writer = Writer::flexible();
    write(&mut writer);
    writer.finish()
}

/// Ends a struct. No struct of these records has another tag than 0.
pub(crate) fn end(writer: &mut Writer, tagged: Option<Bytes>) {
    writer.tagged_fields(tagged.map(|bytes| (0, bytes)).as_slice());
}

/// Reads the end of a struct, and its field with the tag 0.
pub(crate) fn read_end<T>(
    reader: &mut Reader,
    read: impl Fn(&mut Reader) -> Result<T, Malformed>,
) -> Result<Option<T>, Malformed> {
    let mut value = None;
    reader.tagged_fields(|tag, mut field| {
        if tag == 0 {
            value = Some(read(&mut field)?);
        }
        Ok(())
    })?;
    Ok(value)
}

pub(crate) fn write_list<T>(
    writer: &mut Writer,
    all: impl ExactSizeIterator<Item = T>,
    write: impl Fn(&mut Writer, T),
) {
    writer.length(all.len());
    all.for_each(|one| write(writer, one));
}
