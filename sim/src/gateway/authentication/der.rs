//! The ASN.1 structures that the TLS libraries do not offer: the fields of a certificate, and a trust store.

use crate::host::Date;
use yasna::models::{ObjectIdentifier, TaggedDerValue};
use yasna::tags::{TAG_IA5STRING, TAG_PRINTABLESTRING, TAG_TELETEXSTRING, TAG_UTCTIME, TAG_UTF8STRING};
use yasna::{ASN1Result, BERReader, DERWriter, Tag};

/// The attribute types that RFC 2253 writes as a word.
const KEYWORDS: [(&[u64], &str); 9] = [
    (&[2, 5, 4, 3], "CN"),
    (&[2, 5, 4, 6], "C"),
    (&[2, 5, 4, 7], "L"),
    (&[2, 5, 4, 8], "ST"),
    (&[2, 5, 4, 9], "STREET"),
    (&[2, 5, 4, 10], "O"),
    (&[2, 5, 4, 11], "OU"),
    (&[0, 9, 2342, 19_200_300, 100, 1, 1], "UID"),
    (&[0, 9, 2342, 19_200_300, 100, 1, 25], "DC"),
];
const PKCS7_DATA: &[u64] = &[1, 2, 840, 113_549, 1, 7, 1];
const CERTIFICATE_BAG: &[u64] = &[1, 2, 840, 113_549, 1, 12, 10, 1, 3];
const X509_CERTIFICATE: &[u64] = &[1, 2, 840, 113_549, 1, 9, 22, 1];
/// The attribute without which Java ignores a certificate that has no key, and its value for any purpose.
const TRUSTED_FOR: &[u64] = &[2, 16, 840, 1, 113_894, 746_875, 1, 1];
const ANY_PURPOSE: &[u64] = &[2, 5, 29, 37, 0];
const KEY_USAGE: &[u64] = &[2, 5, 29, 15];
const BASIC_CONSTRAINTS: &[u64] = &[2, 5, 29, 19];
const EXTENDED_KEY_USAGE: &[u64] = &[2, 5, 29, 37];
const CLIENT_AUTHENTICATION: &[u64] = &[1, 3, 6, 1, 5, 5, 7, 3, 2];

/// The positions of fields in an X.509 version 3 certificate, after its version, serial number and algorithm.
const ISSUER: usize = 3;
const VALIDITY: usize = 4;
const SUBJECT: usize = 5;
const PUBLIC_KEY: usize = 6;
const EXTENSIONS: usize = 7;

/// The dates at which certificates are valid. There are none if `from` is after `until`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Validity {
    pub from: Date,
    pub until: Date,
}

impl Validity {
    pub fn includes(self, date: Date) -> bool {
        (self.from..=self.until).contains(&date)
    }

    pub(super) fn and(self, other: Validity) -> Validity {
        Validity { from: self.from.max(other.from), until: self.until.min(other.until) }
    }
}

impl std::fmt::Display for Validity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "from {} to {}", self.from, self.until)
    }
}

fn element(sequence: &[u8], index: usize) -> ASN1Result<Vec<u8>> {
    let elements = yasna::parse_der(sequence, |all| all.collect_sequence_of(|one| one.read_der()))?;
    Ok(elements.into_iter().nth(index).unwrap_or_default())
}

/// Returns a field of the signed part of a certificate.
fn field(certificate: &[u8], index: usize) -> ASN1Result<Vec<u8>> {
    element(&element(certificate, 0)?, index)
}

/// Returns whether `certificate` names the subject of `authority` as its issuer.
pub(super) fn names_as_issuer(certificate: &[u8], authority: &[u8]) -> bool {
    field(certificate, ISSUER).is_ok_and(|issuer| field(authority, SUBJECT) == Ok(issuer))
}

/// The parts of a certificate that show who has issued it.
pub(super) struct Signed {
    pub content: Vec<u8>,
    /// The identifier of the signature algorithm, without the sequence around it.
    pub algorithm: Vec<u8>,
    pub signature: Vec<u8>,
}

fn bits(encoded: &[u8]) -> ASN1Result<Vec<u8>> {
    Ok(yasna::parse_der(encoded, |reader| reader.read_bitvec_bytes())?.0)
}

pub(super) fn signed(certificate: &[u8]) -> ASN1Result<Signed> {
    let algorithm = yasna::parse_der(&element(certificate, 1)?, |reader| reader.read_tagged_der())?;
    Ok(Signed {
        content: element(certificate, 0)?,
        algorithm: algorithm.value().to_vec(),
        signature: bits(&element(certificate, 2)?)?,
    })
}

pub(super) fn public_key(certificate: &[u8]) -> ASN1Result<Vec<u8>> {
    bits(&element(&field(certificate, PUBLIC_KEY)?, 1)?)
}

/// Returns the value of an extension, if the certificate has it.
fn extension(certificate: &[u8], wanted: &[u64]) -> ASN1Result<Option<Vec<u8>>> {
    let one = |reader: BERReader<'_, '_>| {
        reader.read_sequence(|parts| {
            let kind = parts.next().read_oid()?;
            let _is_critical = parts.read_optional(|it| it.read_bool())?;
            Ok((kind, parts.next().read_bytes()?))
        })
    };
    let all = yasna::parse_der(&field(certificate, EXTENSIONS)?, |reader| {
        reader.read_tagged(Tag::context(3), |all| all.collect_sequence_of(one))
    })?;
    Ok(all.into_iter().find(|(kind, _)| kind.components() == wanted).map(|(_, value)| value))
}

/// Returns whether a certificate has `CA:TRUE`.
pub(super) fn is_authority(certificate: &[u8]) -> bool {
    let Ok(Some(constraints)) = extension(certificate, BASIC_CONSTRAINTS) else { return false };
    element(&constraints, 0).and_then(|flag| yasna::parse_der(&flag, |it| it.read_bool())) == Ok(true)
}

/// Returns how many intermediate certificates may follow that of an authority, if it limits them.
pub(super) fn path_length(certificate: &[u8]) -> Option<u64> {
    let constraints = extension(certificate, BASIC_CONSTRAINTS).ok()??;
    yasna::parse_der(&element(&constraints, 1).ok()?, |it| it.read_u64()).ok()
}

/// A bit in the first byte of a certificate's key usage.
#[derive(Copy, Clone)]
pub(super) enum KeyUsage {
    DigitalSignature = 0x80,
    KeyCertSign = 0x04,
}

/// Returns whether a certificate allows this use of its key. One without a key usage allows all.
pub(super) fn allows(certificate: &[u8], wanted: KeyUsage) -> bool {
    let usage = extension(certificate, KEY_USAGE).ok().flatten();
    usage.is_none_or(|usage| {
        bits(&usage).is_ok_and(|bits| bits.first().is_some_and(|it| it & wanted as u8 != 0))
    })
}

/// Returns whether the extended key usage of a certificate allows it to identify a client.
pub(super) fn is_for_clients(certificate: &[u8]) -> bool {
    let Ok(usage) = extension(certificate, EXTENDED_KEY_USAGE) else { return false };
    usage.is_none_or(|usage| {
        let purposes = yasna::parse_der(&usage, |all| all.collect_sequence_of(|it| it.read_oid()));
        purposes
            .iter()
            .flatten()
            .any(|it| [CLIENT_AUTHENTICATION, ANY_PURPOSE].contains(&&it.components()[..]))
    })
}

pub(super) fn validity(certificate: &[u8]) -> ASN1Result<Validity> {
    let date = |reader: BERReader<'_, '_>| {
        let time = if reader.lookahead_tag()? == TAG_UTCTIME {
            *reader.read_utctime()?.datetime()
        } else {
            *reader.read_generalized_time()?.datetime()
        };
        Ok(Date(time.unix_timestamp()))
    };
    yasna::parse_der(&field(certificate, VALIDITY)?, |reader| {
        reader.read_sequence(|both| Ok(Validity { from: date(both.next())?, until: date(both.next())? }))
    })
}

/// Returns the subject of an X.509 version 3 certificate as Java's `X500Principal` writes it (RFC 2253).
pub(super) fn subject(certificate: &[u8]) -> ASN1Result<String> {
    let subject = field(certificate, SUBJECT)?;
    let part = |part: BERReader<'_, '_>| Ok(part.collect_set_of(attribute)?.join("+"));
    let mut parts = yasna::parse_der(&subject, |all| all.collect_sequence_of(part))?;
    parts.reverse();
    Ok(parts.join(","))
}

fn attribute(reader: BERReader<'_, '_>) -> ASN1Result<String> {
    let (kind, value) =
        reader.read_sequence(|both| Ok((both.next().read_oid()?, both.next().read_tagged_der()?)))?;
    let keyword = KEYWORDS.iter().find(|(own, _)| own == kind.components()).map(|(_, word)| *word);
    let is_text =
        [TAG_UTF8STRING, TAG_PRINTABLESTRING, TAG_IA5STRING, TAG_TELETEXSTRING].contains(&value.tag());
    Ok(match keyword {
        Some(keyword) if is_text => format!("{keyword}={}", escaped(&String::from_utf8_lossy(value.value()))),
        _ => {
            format!("{}=#{}", keyword.map_or_else(|| kind.to_string(), str::to_owned), encoded_as_hex(&value))
        }
    })
}

fn escaped(text: &str) -> String {
    let inner = text.len() - text.trim_start_matches(' ').len()..text.trim_end_matches(' ').len();
    let with_escape = |(index, letter): (usize, char)| {
        (",=+<>#;\"\\".contains(letter) || !inner.contains(&index))
            .then_some('\\')
            .into_iter()
            .chain([letter])
    };
    text.char_indices().flat_map(with_escape).collect()
}

fn encoded_as_hex(value: &TaggedDerValue) -> String {
    hex::encode(yasna::construct_der(|writer| writer.write_tagged_der(value)))
}

/// Returns a PKCS #12 file in which Java trusts `certificate`. It has no password, and opens with any.
pub(super) fn trust_store(certificate: &[u8]) -> Vec<u8> {
    let oid = ObjectIdentifier::from_slice;
    let typed = |writer: DERWriter<'_>, kind: &[u64], bytes: &[u8]| {
        writer.write_sequence(|both| {
            both.next().write_oid(&oid(kind));
            both.next().write_tagged(Tag::context(0), |content| content.write_bytes(bytes));
        });
    };
    let trust = |writer: DERWriter<'_>| {
        writer.write_sequence(|both| {
            both.next().write_oid(&oid(TRUSTED_FOR));
            both.next().write_set_of(|values| values.next().write_oid(&oid(ANY_PURPOSE)));
        });
    };
    let bag = |writer: DERWriter<'_>| {
        writer.write_sequence(|fields| {
            fields.next().write_oid(&oid(CERTIFICATE_BAG));
            fields.next().write_tagged(Tag::context(0), |value| typed(value, X509_CERTIFICATE, certificate));
            fields.next().write_set_of(|attributes| trust(attributes.next()));
        });
    };
    let bags = yasna::construct_der(|writer| writer.write_sequence(|all| bag(all.next())));
    let safes =
        yasna::construct_der(|writer| writer.write_sequence(|all| typed(all.next(), PKCS7_DATA, &bags)));
    yasna::construct_der(|writer| {
        writer.write_sequence(|fields| {
            fields.next().write_u8(3);
            typed(fields.next(), PKCS7_DATA, &safes);
        });
    })
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair};

    #[test]
    fn a_subject_is_written_in_reverse_order_with_escapes() {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CustomDnType(vec![1, 2, 840, 113_549, 1, 9, 1]), "a");
        params.distinguished_name.push(DnType::OrganizationName, "Shop, Inc. ");
        params.distinguished_name.push(DnType::CommonName, "orders");
        let certificate = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
        assert_eq!(
            super::subject(certificate.der()).unwrap(),
            r"CN=orders,O=Shop\, Inc.\ ,1.2.840.113549.1.9.1=#0c0161"
        );
    }
}
