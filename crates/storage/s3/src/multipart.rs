//! Uploads in parts. An upload and each of its parts are objects with internal names, so they are as durable as any.

use std::io;
use std::sync::Arc;

use alloy::hex;
use futures::TryStreamExt as _;
use iono_storage::{Entry, Listing, Staged, Vault, now};
use iono_vault::{Change, Object, ObjectName};
use s3s::dto::{
    AbortMultipartUploadInput, AbortMultipartUploadOutput, CopyPartResult, CreateMultipartUploadInput,
    CreateMultipartUploadOutput, ListPartsInput, ListPartsOutput, Part, Range, UploadPartCopyInput,
    UploadPartCopyOutput, UploadPartInput, UploadPartOutput,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};
use tokio_util::io::StreamReader;

use crate::errors::{failed, not_written};
use crate::headers::{self, ReadConditions, etag, time};
use crate::listings::{owner, page_size};
use crate::names::{ID_BYTES, PARTS, UPLOADS};
use crate::operations::{Answer, Operations, bucket_record, name, write_in};
use crate::put::source_name;
use crate::{body, checksums};

/// Among the headers of an upload: the checksum that each part gets.
pub(crate) const ALGORITHM: &str = "x-amz-checksum-algorithm";
const MAX_PARTS: i32 = 10_000;
const ABANDONED_SECONDS: u64 = 7 * 86_400;

/// The names of an upload's records.
pub(crate) struct Upload {
    pub(crate) record: ObjectName,
    parts: String,
}

/// For a name with its leading slash.
pub(crate) fn internal(name: &str) -> ObjectName {
    ObjectName::internal(&name[1..])
}

impl Upload {
    pub(crate) fn new(bucket: &str, key: &str, id: &str) -> S3Result<Self> {
        if id.len() != ID_BYTES || !id.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Err(s3_error!(NoSuchUpload, "there is no such upload"));
        }
        let record = internal(&format!("{UPLOADS}{}\0{id}", name(bucket, key)?));
        Ok(Self { record, parts: format!("{PARTS}{bucket}/{id}/") })
    }

    pub(crate) fn part(&self, number: i32) -> S3Result<ObjectName> {
        if !(1..=MAX_PARTS).contains(&number) {
            return Err(s3_error!(InvalidArgument, "parts have numbers from 1 to 10,000"));
        }
        Ok(internal(&format!("{}{number:05}", self.parts)))
    }

    /// Also removes parts that arrive until the commit.
    pub(crate) fn removal(&self) -> iono_storage::Write {
        let mut write = write_in(self.record.clone());
        write.change(Change::Delete(self.record.clone()));
        write.change(Change::DeletePrefix(internal(&self.parts)));
        write
    }
}

/// Aborts the uploads that have had no new part for a week, since their parts are billed.
pub(crate) async fn abort_abandoned(vault: &Arc<Vault>) -> iono_client::Result<()> {
    let is_old = |entry: &Entry| entry.modified + ABANDONED_SECONDS < now();
    for entry in vault.list_all(UPLOADS).await?.into_iter().filter(is_old) {
        let name = entry.name.to_string();
        let names = name[UPLOADS.len()..].split_once('/').zip(name.rsplit_once('\0'));
        let Some(((bucket, _), (_, id))) = names else { continue };
        let upload = Upload { parts: format!("{PARTS}{bucket}/{id}/"), record: entry.name };
        if vault.list_all(&upload.parts).await?.iter().all(is_old) {
            vault.write(upload.removal()).await?;
        }
    }
    Ok(())
}

impl Operations {
    pub(crate) async fn begin(
        &self,
        request: S3Request<CreateMultipartUploadInput>,
    ) -> Answer<CreateMultipartUploadOutput> {
        let (input, time) = (request.input, now());
        let mut record = Object { headers: headers::kept(&request.headers)?, ..Object::empty(time) };
        if let Some(algorithm) = &input.checksum_algorithm {
            let header = checksums::header_of(algorithm.as_str())?;
            let usual = if header.ends_with("crc64nvme") { "FULL_OBJECT" } else { "COMPOSITE" };
            let kind = input.checksum_type.as_ref().map_or(usual, |kind| kind.as_str());
            if kind != usual && (kind != "FULL_OBJECT" || !header.contains("crc")) {
                return Err(s3_error!(InvalidRequest, "this checksum cannot have this type"));
            }
            record.headers.insert(ALGORITHM.to_owned(), algorithm.as_str().to_owned());
            record.headers.insert(checksums::TYPE.to_owned(), kind.to_owned());
        }
        // Uploads of one key are listed by their age.
        let id = format!("{time:010x}{}", hex::encode(rand::random::<[u8; 11]>()));
        let (mut write, all) = (write_in(bucket_record(&input.bucket)?), headers::of_checksums(&record));
        write.change(Change::Put(Upload::new(&input.bucket, &input.key, &id)?.record, record));
        self.commit(write).await?;
        let (bucket, key, upload_id) = (Some(input.bucket), Some(input.key), Some(id));
        Ok(S3Response::with_headers(
            CreateMultipartUploadOutput { bucket, key, upload_id, ..Default::default() },
            all,
        ))
    }

    pub(crate) async fn put_part(&self, mut request: S3Request<UploadPartInput>) -> Answer<UploadPartOutput> {
        let (data, input) = (request.input.body.take(), &request.input);
        let upload = Upload::new(&input.bucket, &input.key, &input.upload_id)?;
        let (part, record) = (upload.part(input.part_number)?, self.cached(&upload.record).await?);
        let algorithm = record.headers.get(ALGORITHM).map(String::as_str);
        let staged = body::receive(&self.vault, &request, data, algorithm).await?;
        let output = UploadPartOutput { e_tag: etag(&staged.object.etag), ..UploadPartOutput::default() };
        let response = S3Response::with_headers(output, headers::of_checksums(&staged.object));
        self.add_part(upload, part, staged).await.map(|()| response)
    }

    /// The bytes are read and stored again, since a part has a key and an MD5 of its own.
    pub(crate) async fn copy_part(
        &self,
        request: S3Request<UploadPartCopyInput>,
    ) -> Answer<UploadPartCopyOutput> {
        let input = request.input;
        let upload = Upload::new(&input.bucket, &input.key, &input.upload_id)?;
        let (part, record) = (upload.part(input.part_number)?, self.cached(&upload.record).await?);
        let conditions = ReadConditions {
            if_match: input.copy_source_if_match,
            if_none_match: input.copy_source_if_none_match,
            if_modified_since: input.copy_source_if_modified_since,
            if_unmodified_since: input.copy_source_if_unmodified_since,
        };
        let source = self.source(&source_name(&input.copy_source)?, &conditions).await?;
        let range = match input.copy_source_range.as_deref().map(Range::parse) {
            None => 0..source.size(),
            Some(Ok(Range::Int { first, last: Some(last) })) if first <= last && last < source.size() => {
                first..last + 1
            }
            Some(Ok(Range::Int { last: Some(_), .. })) => {
                return Err(s3_error!(InvalidRange, "the source is shorter"));
            }
            Some(_) => return Err(s3_error!(InvalidArgument, "the range is written bytes=FIRST-LAST")),
        };
        let wanted =
            record.headers.get(ALGORITHM).map(|algorithm| checksums::header_of(algorithm)).transpose()?;
        let (mut hasher, size) = (checksums::hasher(wanted.as_slice()), range.end - range.start);
        let chunks = self.vault.read_object(source, range).map_err(failed).map_err(io::Error::other);
        let data = StreamReader::new(chunks.inspect_ok(|chunk| hasher.update(chunk)));
        let mut staged = self.vault.stage(data, Some(size), &|_| {}).await.map_err(not_written)?;
        staged
            .object
            .headers
            .extend(checksums::finish(hasher).into_iter().map(|(name, sum)| (name.to_owned(), sum)));
        let [checksum_crc32, checksum_crc32c, checksum_crc64nvme, checksum_sha1, checksum_sha256] =
            checksums::of(&staged.object);
        let (e_tag, last_modified) = (etag(&staged.object.etag), time(staged.object.modified));
        let result = CopyPartResult {
            checksum_crc32,
            checksum_crc32c,
            checksum_crc64nvme,
            checksum_sha1,
            checksum_sha256,
            e_tag,
            last_modified,
        };
        self.add_part(upload, part, staged).await?;
        Ok(S3Response::new(UploadPartCopyOutput { copy_part_result: Some(result), ..Default::default() }))
    }

    pub(crate) async fn abort(
        &self,
        request: S3Request<AbortMultipartUploadInput>,
    ) -> Answer<AbortMultipartUploadOutput> {
        let input = request.input;
        self.commit(Upload::new(&input.bucket, &input.key, &input.upload_id)?.removal()).await?;
        Ok(S3Response::new(AbortMultipartUploadOutput::default()))
    }

    pub(crate) async fn parts(&self, request: S3Request<ListPartsInput>) -> Answer<ListPartsOutput> {
        let input = request.input;
        let (upload, limit) =
            (Upload::new(&input.bucket, &input.key, &input.upload_id)?, page_size(input.max_parts)?);
        self.current(&upload.record).await?;
        let after =
            format!("{}{:05}", upload.parts, input.part_number_marker.unwrap_or(0).clamp(0, MAX_PARTS));
        let listing =
            Listing { prefix: &upload.parts, after: &after, limit: limit as usize, ..Listing::default() };
        let (page, mut parts) = (self.vault.page(listing).await.map_err(failed)?, Vec::new());
        for entry in page.entries {
            let Some(part) = self.vault.object(&entry.name).await.map_err(failed)? else { continue };
            let [checksum_crc32, checksum_crc32c, checksum_crc64nvme, checksum_sha1, checksum_sha256] =
                checksums::of(&part);
            parts.push(Part {
                checksum_crc32,
                checksum_crc32c,
                checksum_crc64nvme,
                checksum_sha1,
                checksum_sha256,
                e_tag: etag(&part.etag),
                last_modified: time(part.modified),
                part_number: entry.name.key().rsplit('/').next().and_then(|number| number.parse().ok()),
                size: Some(part.size() as i64),
            });
        }
        Ok(S3Response::new(ListPartsOutput {
            bucket: Some(input.bucket),
            key: Some(input.key),
            upload_id: Some(input.upload_id),
            is_truncated: Some(page.next.is_some()),
            max_parts: Some(limit),
            part_number_marker: input.part_number_marker,
            next_part_number_marker: parts.last().and_then(|part| part.part_number),
            parts: Some(parts),
            owner: owner(),
            ..ListPartsOutput::default()
        }))
    }

    async fn add_part(&self, upload: Upload, part: ObjectName, staged: Staged) -> S3Result {
        let mut write = write_in(upload.record);
        write.put(part, staged).await.map_err(not_written)?;
        self.commit(write).await
    }
}
