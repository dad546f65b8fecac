//! Finds the key of a request, and holds a limited key to its rights.
//!
//! The owner's key may do everything. A *limited key* has rights for one bucket or prefix, and can be revoked. "The
//! library" is `s3s`, which parses S3's requests and verifies their signatures.

use std::sync::Arc;

use async_trait::async_trait;
use axum::http::{Extensions, HeaderName};
use iono_storage::{Vault, Write};
use s3s::access::{S3Access, S3AccessContext};
use s3s::auth::{S3Auth, SecretKey};
use s3s::dto::{
    CompleteMultipartUploadInput, CopyObjectInput, CopySource, DeleteObjectInput, DeleteObjectTaggingInput,
    DeleteObjectsInput, ETagCondition, ListMultipartUploadsInput, ListObjectVersionsInput, ListObjectsInput,
    ListObjectsV2Input, PutObjectInput, PutObjectTaggingInput, UploadPartCopyInput,
};
use s3s::{S3Error, S3Request, S3Result, s3_error};

use crate::errors::failed;
use crate::keys::LimitedKey;
use crate::lifecycle::ends_versions_by_tag;
use crate::rights::{Permission, Rights};
use crate::seats::Seat;
use crate::settings::Settings;
use crate::versions::Target;

/// The prefix of the metadata headers of archives. `iono storage get --archive` makes links and sets owners by such
/// headers, so only the vault's owner may write them.
const OWNERS_METADATA: &str = "x-amz-meta-iono-";

/// The keys that one listener accepts.
#[derive(Clone)]
pub(crate) struct Keys {
    pub(crate) vault: Arc<Vault>,
    /// The key that opens everything and cannot be revoked. Only the listener on loopback has it.
    pub(crate) owner: Option<Settings>,
}

impl Keys {
    fn owner_with(&self, access_key: &str) -> Option<&Settings> {
        self.owner.as_ref().filter(|owner| owner.access_key == access_key)
    }

    async fn limited(&self, access_key: &str) -> S3Result<LimitedKey> {
        // A read-only vault shows an earlier state, which still has the keys that were revoked since.
        if self.vault.is_read_only() {
            return Err(s3_error!(InvalidAccessKeyId, "only the owner's key reads an earlier state"));
        }
        let key = LimitedKey::find(&self.vault, access_key).await.map_err(failed)?;
        key.ok_or_else(|| {
            s3_error!(InvalidAccessKeyId, "this key is unknown at this address, or was revoked")
        })
    }
}

#[async_trait]
impl S3Auth for Keys {
    async fn get_secret_key(&self, access_key: &str) -> S3Result<SecretKey> {
        if let Some(owner) = self.owner_with(access_key) {
            return Ok(owner.secret_key.clone().into());
        }
        // Another machine may have added or revoked the key a moment ago.
        self.vault.catch_up().await.map_err(failed)?;
        Ok(self.limited(access_key).await?.secret_key(&self.vault).into())
    }
}

/// The library calls `check` for each request, and then the method of its operation with the parsed input.
#[async_trait]
impl S3Access for Keys {
    async fn check(&self, context: &mut S3AccessContext<'_>) -> S3Result {
        let credentials =
            context.credentials().ok_or_else(|| s3_error!(AccessDenied, "a signature is required"))?;
        if self.owner_with(&credentials.access_key).is_some() {
            return Ok(());
        }
        let key = self.limited(&credentials.access_key).await?;
        let rights = key.rights.clone();
        if !rights.allow(context.s3_op().name(), context.s3_path()) {
            return Err(denied(&rights));
        }
        if context.headers().keys().any(is_owners_metadata) {
            return Err(s3_error!(
                AccessDenied,
                "a limited key cannot write metadata that begins with iono-"
            ));
        }
        // A connection that has brought an allowed request is no longer displaced by new ones when all seats are taken.
        if let Some(seat) = context.extensions_mut().get::<Arc<Seat>>() {
            seat.keep();
        }
        context.extensions_mut().insert(rights);
        context.extensions_mut().insert(key);
        Ok(())
    }

    async fn list_objects(&self, request: &mut S3Request<ListObjectsInput>) -> S3Result {
        require_listed(&request.extensions, &request.input.bucket, request.input.prefix.as_deref())
    }

    async fn list_objects_v2(&self, request: &mut S3Request<ListObjectsV2Input>) -> S3Result {
        require_listed(&request.extensions, &request.input.bucket, request.input.prefix.as_deref())
    }

    async fn list_object_versions(&self, request: &mut S3Request<ListObjectVersionsInput>) -> S3Result {
        require_listed(&request.extensions, &request.input.bucket, request.input.prefix.as_deref())
    }

    async fn list_multipart_uploads(&self, request: &mut S3Request<ListMultipartUploadsInput>) -> S3Result {
        require_listed(&request.extensions, &request.input.bucket, request.input.prefix.as_deref())
    }

    async fn delete_objects(&self, request: &mut S3Request<DeleteObjectsInput>) -> S3Result {
        let DeleteObjectsInput { bucket, delete, .. } = &request.input;
        for object in &delete.objects {
            require_covered(&request.extensions, bucket, &object.key)?;
            require_current(&request.extensions, object.version_id.as_deref())?;
        }
        Ok(())
    }

    async fn delete_object(&self, request: &mut S3Request<DeleteObjectInput>) -> S3Result {
        require_current(&request.extensions, request.input.version_id.as_deref())
    }

    async fn put_object_tagging(&self, request: &mut S3Request<PutObjectTaggingInput>) -> S3Result {
        // Lifecycle rules can delete old versions by their tags. A thief with a limited key could give an object the
        // tag of the rule that deletes soonest, and then replace the object.
        let is_limited = request.extensions.get::<Rights>().is_some();
        if is_limited && ends_versions_by_tag(&self.vault, &request.input.bucket).await? {
            return Err(s3_error!(
                AccessDenied,
                "a limited key cannot change tags where a rule ends versions by them"
            ));
        }
        require_current(&request.extensions, request.input.version_id.as_deref())
    }

    async fn delete_object_tagging(&self, request: &mut S3Request<DeleteObjectTaggingInput>) -> S3Result {
        require_current(&request.extensions, request.input.version_id.as_deref())
    }

    async fn copy_object(&self, request: &mut S3Request<CopyObjectInput>) -> S3Result {
        require_source(&request.extensions, &request.input.copy_source)
    }

    async fn upload_part_copy(&self, request: &mut S3Request<UploadPartCopyInput>) -> S3Result {
        require_source(&request.extensions, &request.input.copy_source)
    }

    async fn put_object(&self, request: &mut S3Request<PutObjectInput>) -> S3Result {
        let input = &mut request.input;
        restrict_write(&request.extensions, input.if_match.is_some(), &mut input.if_none_match)
    }

    async fn complete_multipart_upload(
        &self,
        request: &mut S3Request<CompleteMultipartUploadInput>,
    ) -> S3Result {
        let input = &mut request.input;
        restrict_write(&request.extensions, input.if_match.is_some(), &mut input.if_none_match)
    }
}

fn is_owners_metadata(name: &HeaderName) -> bool {
    name.as_str().starts_with(OWNERS_METADATA)
}

fn require_listed(request: &Extensions, bucket: &str, prefix: Option<&str>) -> S3Result {
    require_covered(request, bucket, prefix.unwrap_or_default())
}

fn require_source(request: &Extensions, source: &CopySource) -> S3Result {
    let source = Target::of_source(source)?.name;
    require_covered(request, source.bucket(), source.key())
}

/// Refuses an object outside the scope of the request's key. A request without rights is the owner's.
fn require_covered(request: &Extensions, bucket: &str, key: &str) -> S3Result {
    match request.get::<Rights>() {
        Some(rights) if !rights.cover(bucket, key) => Err(denied(rights)),
        _ => Ok(()),
    }
}

/// Refuses a version's id in the request of a limited key. Versions are what saves the owner from a stolen key, so no
/// limited key removes one, or changes an earlier one.
fn require_current(request: &Extensions, version: Option<&str>) -> S3Result {
    if version.is_some() && request.get::<Rights>().is_some() {
        return Err(s3_error!(AccessDenied, "a limited key cannot remove or change a version by its id"));
    }
    Ok(())
}

/// Makes the write of an append-only key keep all versions. While versioning is suspended, even a write to a free name
/// replaces the version `null` behind its delete marker.
pub(crate) fn protect_versions(request: &Extensions, write: &mut Write) {
    if request.get::<Rights>().is_some_and(|rights| rights.permission == Permission::Append) {
        write.keep_all_versions();
    }
}

/// Lets an append-only key write only to new names. The commit checks that the name of an appended object is new, so
/// two servers cannot be played against each other.
fn restrict_write(
    request: &Extensions,
    has_if_match: bool,
    if_none_match: &mut Option<ETagCondition>,
) -> S3Result {
    let Some(rights) = request.get::<Rights>().filter(|rights| rights.permission == Permission::Append)
    else {
        return Ok(());
    };
    // This condition would let the key try out guesses of an object's content.
    if has_if_match {
        return Err(denied(rights));
    }
    *if_none_match = Some(ETagCondition::Any);
    Ok(())
}

fn denied(rights: &Rights) -> S3Error {
    s3_error!(AccessDenied, "this key may only {} in {}", rights.permission.name(), rights.scope)
}
