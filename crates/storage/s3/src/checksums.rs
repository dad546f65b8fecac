//! S3's checksums. They are kept among an object's headers.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use crc_fast::CrcAlgorithm;
use iono_vault::Object;
use s3s::checksum::ChecksumHasher;
use s3s::{S3Result, s3_error};

pub(crate) const PREFIX: &str = "x-amz-checksum-";
pub(crate) const TYPE: &str = "x-amz-checksum-type";
pub(crate) const NAMES: [&str; 5] = [
    "x-amz-checksum-crc32",
    "x-amz-checksum-crc32c",
    "x-amz-checksum-crc64nvme",
    "x-amz-checksum-sha1",
    "x-amz-checksum-sha256",
];

/// The header of an algorithm such as `CRC32`.
pub(crate) fn header_of(algorithm: &str) -> S3Result<&'static str> {
    let name = NAMES.into_iter().find(|name| name[PREFIX.len()..].eq_ignore_ascii_case(algorithm));
    name.ok_or_else(|| s3_error!(InvalidRequest, "checksums are CRC32, CRC32C, CRC64NVME, SHA1 or SHA256"))
}

/// Computes the checksums of these headers.
pub(crate) fn hasher(names: &[&str]) -> ChecksumHasher {
    let [crc32, crc32c, crc64nvme, sha1, sha256] = NAMES.map(|name| names.contains(&name));
    ChecksumHasher {
        crc32: crc32.then(Default::default),
        crc32c: crc32c.then(Default::default),
        crc64nvme: crc64nvme.then(Default::default),
        sha1: sha1.then(Default::default),
        sha256: sha256.then(Default::default),
    }
}

/// The headers with their values.
pub(crate) fn finish(hasher: ChecksumHasher) -> Vec<(&'static str, String)> {
    let all = hasher.finalize();
    let values = [
        all.checksum_crc32,
        all.checksum_crc32c,
        all.checksum_crc64nvme,
        all.checksum_sha1,
        all.checksum_sha256,
    ];
    NAMES.into_iter().zip(values).filter_map(|(name, value)| Some((name, value?))).collect()
}

/// The values of an object, in the order of [`NAMES`].
pub(crate) fn of(object: &Object) -> [Option<String>; 5] {
    NAMES.map(|name| object.headers.get(name).cloned())
}

/// The checksum of all content, or that of the parts' checksums. `None` if a part has none of this kind.
pub(crate) fn combine(name: &'static str, is_full: bool, parts: &[Object]) -> Option<String> {
    let digests = parts.iter().map(|part| BASE64_STANDARD.decode(part.headers.get(name)?).ok());
    let digests: Vec<Vec<u8>> = digests.collect::<Option<_>>()?;
    if !is_full {
        let mut hasher = hasher(&[name]);
        hasher.update(&digests.concat());
        return Some(format!("{}-{}", finish(hasher).pop()?.1, parts.len()));
    }
    let algorithm = match &name[PREFIX.len()..] {
        "crc32" => CrcAlgorithm::Crc32IsoHdlc,
        "crc32c" => CrcAlgorithm::Crc32Iscsi,
        "crc64nvme" => CrcAlgorithm::Crc64Nvme,
        _ => return None,
    };
    let numbers = digests.iter().map(|digest| digest.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)));
    let sized = numbers.zip(parts.iter().map(Object::size));
    let (all, _) =
        sized.reduce(|(all, _), (next, size)| (crc_fast::checksum_combine(algorithm, all, next, size), 0))?;
    Some(BASE64_STANDARD.encode(&all.to_be_bytes()[8 - digests[0].len()..]))
}
