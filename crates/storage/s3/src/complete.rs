//! Joins the parts of an upload into an object.

use alloy::hex;
use alloy::primitives::B256;
use axum::http::HeaderMap;
use iono_storage::{WriteError, now};
use iono_vault::{Change, Object};
use s3s::crypto::{Checksum as _, Md5};
use s3s::dto::{CompleteMultipartUploadInput, CompleteMultipartUploadOutput, CompletedPart};
use s3s::{S3ErrorCode, S3Request, S3Response, S3Result, s3_error};

use crate::checksums;
use crate::errors::{failed, not_written};
use crate::headers::{self, etag};
use crate::multipart::{ALGORITHM, Upload};
use crate::operations::{Answer, Operations, name};
use crate::put::ATTEMPTS;

const MIN_PART_BYTES: u64 = 5 << 20;
/// The record of such an object fits a commit.
const MAX_BYTES: u64 = 512 << 30;
/// Among an object's headers, and never served: the id of its upload.
const UPLOAD_ID: &str = "upload-id";

impl Operations {
    pub(crate) async fn complete(
        &self,
        request: S3Request<CompleteMultipartUploadInput>,
    ) -> Answer<CompleteMultipartUploadOutput> {
        let input = &request.input;
        let object = match self.commit_parts(input, &request.headers).await {
            // A client that got no answer asks again.
            Err(error) if matches!(error.code(), S3ErrorCode::NoSuchUpload | S3ErrorCode::InvalidPart) => {
                let object = self.vault.object(&name(&input.bucket, &input.key)?).await.map_err(failed)?;
                object
                    .filter(|object| object.headers.get(UPLOAD_ID) == Some(&input.upload_id))
                    .ok_or(error)?
            }
            outcome => outcome?,
        };
        let [checksum_crc32, checksum_crc32c, checksum_crc64nvme, checksum_sha1, checksum_sha256] =
            checksums::of(&object);
        Ok(S3Response::new(CompleteMultipartUploadOutput {
            checksum_crc32,
            checksum_crc32c,
            checksum_crc64nvme,
            checksum_sha1,
            checksum_sha256,
            checksum_type: object.headers.get(checksums::TYPE).cloned().map(Into::into),
            bucket: Some(input.bucket.clone()),
            key: Some(input.key.clone()),
            e_tag: etag(&object.etag),
            ..CompleteMultipartUploadOutput::default()
        }))
    }

    async fn commit_parts(&self, input: &CompleteMultipartUploadInput, sent: &HeaderMap) -> S3Result<Object> {
        let (upload, name) =
            (Upload::new(&input.bucket, &input.key, &input.upload_id)?, name(&input.bucket, &input.key)?);
        let listed =
            input.multipart_upload.as_ref().and_then(|upload| upload.parts.as_deref()).unwrap_or_default();
        if listed.is_empty() {
            return Err(s3_error!(MalformedXML, "an upload has at least one part"));
        }
        for _ in 0..ATTEMPTS {
            let record = self.current(&upload.record).await?;
            let mut object = join(record, &self.listed_parts(&upload, listed).await?, sent)?;
            if input.mpu_object_size.is_some_and(|size| u64::try_from(size) != Ok(object.size())) {
                return Err(s3_error!(InvalidRequest, "the parts do not have x-amz-mp-object-size"));
            }
            object.headers.insert(UPLOAD_ID.to_owned(), input.upload_id.clone());
            let mut write = upload.removal();
            headers::require(&mut write, &name, input.if_match.as_ref(), input.if_none_match.as_ref());
            write.change(Change::Put(name.clone(), object.clone()));
            match self.vault.write(write).await {
                Err(WriteError::Freed) => {}
                outcome => return outcome.map(|()| object).map_err(not_written),
            }
        }
        Err(not_written(WriteError::Freed))
    }

    async fn listed_parts(&self, upload: &Upload, listed: &[CompletedPart]) -> S3Result<Vec<Object>> {
        let mut parts = Vec::new();
        for (position, wanted) in listed.iter().enumerate() {
            let (number, next) = (wanted.part_number.unwrap_or(0), listed.get(position + 1));
            match next.map(|next| next.part_number.unwrap_or(0).cmp(&number)) {
                Some(std::cmp::Ordering::Less) => {
                    return Err(s3_error!(InvalidPartOrder, "the parts are not in order"));
                }
                // Of a part that was sent twice, the last counts.
                Some(std::cmp::Ordering::Equal) => continue,
                _ => {}
            }
            let part = self.vault.object(&upload.part(number)?).await.map_err(failed)?;
            let part = part.filter(|part| is_listed(part, wanted));
            let part =
                part.ok_or_else(|| s3_error!(InvalidPart, "part {number} is missing, or is another"))?;
            if next.is_some() && part.size() < MIN_PART_BYTES {
                return Err(s3_error!(EntityTooSmall, "each part but the last has at least 5 MiB"));
            }
            parts.push(part);
        }
        Ok(parts)
    }
}

fn is_listed(part: &Object, wanted: &CompletedPart) -> bool {
    let sums = [
        &wanted.checksum_crc32,
        &wanted.checksum_crc32c,
        &wanted.checksum_crc64nvme,
        &wanted.checksum_sha1,
        &wanted.checksum_sha256,
    ];
    wanted.e_tag.as_ref().is_some_and(|etag| etag.value() == part.etag)
        && sums.into_iter().zip(checksums::of(part)).all(|(wanted, sum)| wanted.is_none() || *wanted == sum)
}

fn join(record: Object, parts: &[Object], sent: &HeaderMap) -> S3Result<Object> {
    if parts.iter().map(Object::size).sum::<u64>() > MAX_BYTES {
        return Err(s3_error!(EntityTooLarge, "an object has at most 512 GiB"));
    }
    let (mut headers, mut md5, mut roots) = (record.headers, Md5::new(), blake3::Hasher::new());
    let asked = headers.remove(ALGORITHM).map(|algorithm| checksums::header_of(&algorithm)).transpose()?;
    let is_full = headers.get(checksums::TYPE).is_none_or(|kind| kind == "FULL_OBJECT");
    for name in checksums::NAMES.into_iter().filter(|name| asked == Some(name) || sent.contains_key(*name)) {
        let sum = checksums::combine(name, is_full, parts);
        let sum = sum.ok_or_else(|| s3_error!(InvalidRequest, "the upload was not created with {name}"))?;
        // Clients may leave out the number of parts.
        if headers::text(sent, name).is_some_and(|sent| sent != sum && Some(sent) != sum.split('-').next()) {
            return Err(s3_error!(BadDigest, "the parts do not have the object's {name}"));
        }
        headers.insert(name.to_owned(), sum);
    }
    for part in parts {
        md5.update(&hex::decode(&part.etag).unwrap_or_default());
        roots.update(&part.hash[..]);
    }
    Ok(Object {
        modified: now(),
        hash: if let [only] = parts { only.hash } else { B256::new(roots.finalize().into()) },
        etag: format!("{}-{}", hex::encode(md5.finalize()), parts.len()),
        headers,
        parts: parts.iter().flat_map(|part| part.parts.clone()).collect(),
    })
}
