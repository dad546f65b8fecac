//! Writes, copies and removals of whole objects.

use iono_storage::{Condition, WriteError, now};
use iono_vault::{Change, Object, ObjectName};
use s3s::dto::{
    CopyObjectInput, CopyObjectOutput, CopyObjectResult, CopySource, DeleteObjectInput, DeleteObjectOutput,
    DeleteObjectsInput, DeleteObjectsOutput, DeletedObject, ETagCondition, MetadataDirective, PutObjectInput,
    PutObjectOutput,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};

use crate::errors::{not_written, precondition_failed};
use crate::headers::{self, ReadConditions, etag, time};
use crate::operations::{Answer, Operations, bucket_record, name, require_no_version, write_in};
use crate::{body, checksums};

const MAX_DELETED: usize = 1_000;
/// How often a write that shares slices is tried while these are replaced or compacted.
pub(crate) const ATTEMPTS: usize = 5;

impl Operations {
    pub(crate) async fn put(&self, mut request: S3Request<PutObjectInput>) -> Answer<PutObjectOutput> {
        let (data, input) = (request.input.body.take(), &request.input);
        let (name, bucket) = (name(&input.bucket, &input.key)?, bucket_record(&input.bucket)?);
        let kept = headers::kept(&request.headers)?;
        self.cached(&bucket).await?;
        let mut staged = body::receive(&self.vault, &request, data, None).await?;
        staged.object.headers.extend(kept);
        let output = PutObjectOutput { e_tag: etag(&staged.object.etag), ..PutObjectOutput::default() };
        let (response, mut write) =
            (S3Response::with_headers(output, headers::of_checksums(&staged.object)), write_in(bucket));
        headers::require(&mut write, &name, input.if_match.as_ref(), input.if_none_match.as_ref());
        write.put(name, staged).await.map_err(not_written)?;
        self.commit(write).await.map(|()| response)
    }

    /// The copy shares the slices of its source.
    pub(crate) async fn copy(&self, request: S3Request<CopyObjectInput>) -> Answer<CopyObjectOutput> {
        let (input, kept) = (request.input, headers::kept(&request.headers)?);
        let (from, to) = (source_name(&input.copy_source)?, name(&input.bucket, &input.key)?);
        let is_replacing =
            input.metadata_directive.is_some_and(|how| how.as_str() == MetadataDirective::REPLACE);
        if from == to && !is_replacing {
            return Err(s3_error!(
                InvalidRequest,
                "a copy of an object onto itself has to replace its metadata"
            ));
        }
        let conditions = ReadConditions {
            if_match: input.copy_source_if_match,
            if_none_match: input.copy_source_if_none_match,
            if_modified_since: input.copy_source_if_modified_since,
            if_unmodified_since: input.copy_source_if_unmodified_since,
        };
        let [if_match, if_none_match] = ["if-match", "if-none-match"].map(|name| {
            let condition = headers::text(&request.headers, name).map(str::parse::<ETagCondition>);
            condition.transpose().map_err(|_| s3_error!(InvalidArgument, "{name} is no ETag"))
        });
        let (if_match, if_none_match) = (if_match?, if_none_match?);
        for _ in 0..ATTEMPTS {
            let mut object = Object { modified: now(), ..self.source(&from, &conditions).await? };
            if is_replacing {
                object.headers.retain(|name, _| name.starts_with(checksums::PREFIX));
                object.headers.extend(kept.clone());
            }
            let result = CopyObjectResult {
                e_tag: etag(&object.etag),
                last_modified: time(object.modified),
                ..Default::default()
            };
            let mut write = write_in(bucket_record(&input.bucket)?);
            // A change of metadata must not undo a newer write.
            let is_same = Condition::Matches(from.clone(), object.etag.clone());
            headers::require(&mut write, &to, if_match.as_ref(), if_none_match.as_ref());
            write.require(is_same.clone());
            write.change(Change::Put(to.clone(), object));
            match self.vault.write(write).await {
                Err(WriteError::Freed) => {}
                Err(WriteError::Unmet(condition)) if condition == is_same => {}
                outcome => {
                    let output = CopyObjectOutput { copy_object_result: Some(result), ..Default::default() };
                    return outcome.map(|()| S3Response::new(output)).map_err(not_written);
                }
            }
        }
        Err(not_written(WriteError::Freed))
    }

    pub(crate) async fn source(&self, name: &ObjectName, conditions: &ReadConditions) -> S3Result<Object> {
        let object = self.current(name).await?;
        if conditions.is_expected(&object) && conditions.is_modified(&object) {
            Ok(object)
        } else {
            Err(precondition_failed())
        }
    }

    pub(crate) async fn delete(&self, request: S3Request<DeleteObjectInput>) -> Answer<DeleteObjectOutput> {
        let input = request.input;
        require_no_version(input.version_id.as_deref())?;
        if input.if_match_size.is_some() || input.if_match_last_modified_time.is_some() {
            return Err(s3_error!(NotImplemented, "a removal can depend only on If-Match"));
        }
        let (name, mut write) = (name(&input.bucket, &input.key)?, write_in(bucket_record(&input.bucket)?));
        headers::require(&mut write, &name, input.if_match.as_ref(), None);
        write.change(Change::Delete(name));
        self.commit(write).await.map(|()| S3Response::new(DeleteObjectOutput::default()))
    }

    /// Removes all or none.
    pub(crate) async fn delete_many(
        &self,
        request: S3Request<DeleteObjectsInput>,
    ) -> Answer<DeleteObjectsOutput> {
        let DeleteObjectsInput { bucket, delete, .. } = request.input;
        if delete.objects.len() > MAX_DELETED {
            return Err(s3_error!(MalformedXML, "a request removes at most 1,000 objects"));
        }
        let (mut write, mut deleted) = (write_in(bucket_record(&bucket)?), Vec::new());
        for object in delete.objects {
            require_no_version(object.version_id.as_deref())?;
            if object.e_tag.is_some() || object.size.is_some() || object.last_modified_time.is_some() {
                return Err(s3_error!(NotImplemented, "only the removal of one object can have a condition"));
            }
            write.change(Change::Delete(name(&bucket, &object.key)?));
            deleted.push(DeletedObject {
                key: Some(object.key),
                version_id: object.version_id,
                ..Default::default()
            });
        }
        self.commit(write).await?;
        let deleted = Some(deleted).filter(|_| delete.quiet != Some(true));
        Ok(S3Response::new(DeleteObjectsOutput { deleted, ..DeleteObjectsOutput::default() }))
    }
}

pub(crate) fn source_name(source: &CopySource) -> S3Result<ObjectName> {
    let CopySource::Bucket { bucket, key, version_id } = source else {
        return Err(s3_error!(NotImplemented, "the source of a copy is BUCKET/KEY"));
    };
    require_no_version(version_id.as_deref())?;
    name(bucket, key)
}
