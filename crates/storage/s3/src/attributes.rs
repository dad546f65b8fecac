//! `GetObjectAttributes`, which tells the size, the checksum and the parts of an object.

use bytes::Bytes;
use iono_storage::Vault;
use iono_vault::Object;
use s3s::dto::{
    Checksum, GetObjectAttributesInput, GetObjectAttributesOutput, GetObjectAttributesParts,
    ObjectAttributes, ObjectPart, StorageClass,
};
use s3s::{HttpResponse, S3Request, S3Response};

use crate::HandlerResult;
use crate::checksums::{self, Checksums};
use crate::headers::{etag, time};
use crate::versions::Target;

/// Largest number of parts in one answer.
const MAX_PARTS: i32 = 1_000;

/// Marks an answer whose ETag has no quotes in S3. The library `s3s` writes quotes in every answer.
#[derive(Clone)]
struct BareEtag;

pub(crate) async fn get(
    vault: &Vault,
    request: S3Request<GetObjectAttributesInput>,
) -> HandlerResult<GetObjectAttributesOutput> {
    let input = request.input;
    let target = Target::new(&input.bucket, &input.key, input.version_id.as_deref())?;
    let object = target.read(vault).await?;
    // The library gives a value for each header, but does not split a header with several names at its commas.
    let asked = input.object_attributes.iter().flat_map(|names| names.as_str().split(','));
    let mut output = GetObjectAttributesOutput {
        last_modified: Some(time(object.modified)),
        version_id: target.shown_id(&object),
        ..Default::default()
    };
    for name in asked {
        match name.trim() {
            ObjectAttributes::ETAG => output.e_tag = Some(etag(&object.etag)),
            ObjectAttributes::CHECKSUM => output.checksum = checksum(&object),
            ObjectAttributes::OBJECT_SIZE => output.object_size = Some(object.size() as i64),
            ObjectAttributes::OBJECT_PARTS => {
                output.object_parts = parts(&object, input.part_number_marker, input.max_parts);
            }
            ObjectAttributes::STORAGE_CLASS => {
                output.storage_class = Some(StorageClass::from_static(StorageClass::STANDARD));
            }
            _ => {}
        }
    }
    let mut response = S3Response::new(output);
    response.extensions.insert(BareEtag);
    Ok(response)
}

/// Takes the quotes from the ETag in an answer of [`get`], and leaves all other answers as they are.
pub(crate) fn unquote_etag(response: &mut HttpResponse) {
    if response.extensions().get::<BareEtag>().is_none() {
        return;
    }
    let Some(document) = response.body().bytes() else { return };
    let document =
        String::from_utf8_lossy(&document).replace("<ETag>\"", "<ETag>").replace("\"</ETag>", "</ETag>");
    *response.body_mut() = Bytes::from(document).into();
}

fn checksum(object: &Object) -> Option<Checksum> {
    if !checksums::NAMES.iter().any(|name| object.headers.contains_key(*name)) {
        return None;
    }
    let sums = Checksums::of(object);
    let kind = object.headers.get(checksums::TYPE).map_or(checksums::FULL_OBJECT, String::as_str);
    Some(Checksum {
        checksum_crc32: sums.crc32,
        checksum_crc32c: sums.crc32c,
        checksum_crc64nvme: sums.crc64nvme,
        checksum_sha1: sums.sha1,
        checksum_sha256: sums.sha256,
        checksum_type: Some(kind.to_owned().into()),
        ..Checksum::default()
    })
}

/// A page of the parts after the one with the number `marker`. Only an upload in parts has any.
fn parts(object: &Object, marker: Option<i32>, limit: Option<i32>) -> Option<GetObjectAttributesParts> {
    // Only the ETag of an upload in parts has a dash, which the number of parts follows.
    if !object.etag.contains('-') {
        return None;
    }
    let count = object.parts.len() as i32;
    let after = marker.unwrap_or(0).clamp(0, count);
    let limit = limit.unwrap_or(MAX_PARTS).clamp(0, MAX_PARTS);
    let last = (after + limit).min(count);
    let page = (after + 1..=last).map(|number| ObjectPart {
        part_number: Some(number),
        size: Some(object.parts[number as usize - 1].size as i64),
        ..ObjectPart::default()
    });
    Some(GetObjectAttributesParts {
        is_truncated: Some(last < count),
        max_parts: Some(limit),
        next_part_number_marker: Some(last),
        part_number_marker: Some(after),
        parts: Some(page.collect()),
        total_parts_count: Some(count),
    })
}
