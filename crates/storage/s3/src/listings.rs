//! Listings of objects and uploads.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use iono_storage::{Entry, Listing};
use s3s::dto::{
    CommonPrefix, EncodingType, ListMultipartUploadsInput, ListMultipartUploadsOutput,
    ListObjectVersionsInput, ListObjectVersionsOutput, ListObjectsInput, ListObjectsOutput,
    ListObjectsV2Input, ListObjectsV2Output, MultipartUpload, Object, ObjectStorageClass, ObjectVersion,
    Owner,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};

use crate::errors::failed;
use crate::headers::{etag, time};
use crate::names::{ID_BYTES, UPLOADS};
use crate::operations::{Answer, Operations, bucket_record};

const MAX_PAGE: i32 = 1_000;

/// What all listings are asked.
struct Query<'a> {
    bucket: &'a str,
    prefix: &'a Option<String>,
    delimiter: &'a Option<String>,
    encoding: &'a Option<EncodingType>,
    limit: Option<i32>,
}

/// A page whose names are keys.
struct Keys {
    entries: Vec<(String, Entry)>,
    prefixes: Vec<CommonPrefix>,
    next: Option<String>,
    limit: i32,
}

macro_rules! query {
    ($input:ident, $limit:ident) => {
        Query {
            bucket: &$input.bucket,
            prefix: &$input.prefix,
            delimiter: &$input.delimiter,
            encoding: &$input.encoding_type,
            limit: $input.$limit,
        }
    };
}

pub(crate) fn owner() -> Option<Owner> {
    Some(Owner { display_name: Some("owner".to_owned()), id: Some("owner".to_owned()) })
}

pub(crate) fn page_size(wanted: Option<i32>) -> S3Result<i32> {
    let size = wanted.unwrap_or(MAX_PAGE).min(MAX_PAGE);
    if size < 0 { Err(s3_error!(InvalidArgument, "the size of a page is negative")) } else { Ok(size) }
}

impl Query<'_> {
    /// XML cannot carry every character, so clients may ask for percent-encoding.
    fn encode(&self, text: &str) -> String {
        if self.encoding.is_none() {
            return text.to_owned();
        }
        text.split('/').map(urlencoding::encode).collect::<Vec<_>>().join("/")
    }

    fn echo(&self, text: &Option<String>) -> Option<String> {
        Some(self.encode(text.as_deref().unwrap_or_default()))
    }

    fn delimiter(&self) -> Option<String> {
        self.echo(self.delimiter).filter(|delimiter| !delimiter.is_empty())
    }

    fn objects(&self, entries: &[(String, Entry)], has_owner: bool) -> Option<Vec<Object>> {
        let objects = entries.iter().map(|(key, entry)| Object {
            key: Some(self.encode(key)),
            size: Some(entry.size as i64),
            e_tag: etag(&entry.etag),
            last_modified: time(entry.modified),
            owner: owner().filter(|_| has_owner),
            storage_class: Some(ObjectStorageClass::from_static(ObjectStorageClass::STANDARD)),
            ..Object::default()
        });
        Some(objects.collect())
    }
}

impl Operations {
    pub(crate) async fn objects(&self, request: S3Request<ListObjectsInput>) -> Answer<ListObjectsOutput> {
        let input = request.input;
        let query = query!(input, max_keys);
        let keys = self.keys("", &query, input.marker.as_deref()).await?;
        Ok(S3Response::new(ListObjectsOutput {
            name: Some(input.bucket.clone()),
            // Clients do not decode it in this version of the listing.
            prefix: Some(input.prefix.clone().unwrap_or_default()),
            marker: query.echo(&input.marker),
            max_keys: Some(keys.limit),
            is_truncated: Some(keys.next.is_some()),
            contents: query.objects(&keys.entries, true),
            common_prefixes: Some(keys.prefixes),
            delimiter: query.delimiter(),
            next_marker: keys.next.map(|next| query.encode(&next)),
            encoding_type: input.encoding_type.clone(),
            ..ListObjectsOutput::default()
        }))
    }

    pub(crate) async fn objects_v2(
        &self,
        request: S3Request<ListObjectsV2Input>,
    ) -> Answer<ListObjectsV2Output> {
        let input = request.input;
        let query = query!(input, max_keys);
        let token = BASE64.decode(input.continuation_token.as_deref().unwrap_or_default());
        let token = token.ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let token = token.ok_or_else(|| s3_error!(InvalidArgument, "the continuation token is wrong"))?;
        let keys = self.keys("", &query, input.start_after.as_deref().max(Some(&token))).await?;
        Ok(S3Response::new(ListObjectsV2Output {
            name: Some(input.bucket.clone()),
            prefix: query.echo(&input.prefix),
            max_keys: Some(keys.limit),
            key_count: Some((keys.entries.len() + keys.prefixes.len()) as i32),
            continuation_token: input.continuation_token.clone(),
            is_truncated: Some(keys.next.is_some()),
            next_continuation_token: keys.next.map(|next| BASE64.encode(next)),
            contents: query.objects(&keys.entries, input.fetch_owner == Some(true)),
            common_prefixes: Some(keys.prefixes),
            delimiter: query.delimiter(),
            encoding_type: input.encoding_type.clone(),
            start_after: input.start_after.as_deref().map(|key| query.encode(key)),
            ..ListObjectsV2Output::default()
        }))
    }

    /// Each object has the one version `null`.
    pub(crate) async fn versions(
        &self,
        request: S3Request<ListObjectVersionsInput>,
    ) -> Answer<ListObjectVersionsOutput> {
        let input = request.input;
        let query = query!(input, max_keys);
        let keys = self.keys("", &query, input.key_marker.as_deref()).await?;
        let versions = query.objects(&keys.entries, true).into_iter().flatten().map(|object| ObjectVersion {
            key: object.key,
            size: object.size,
            e_tag: object.e_tag,
            last_modified: object.last_modified,
            owner: object.owner,
            is_latest: Some(true),
            version_id: Some("null".to_owned()),
            ..ObjectVersion::default()
        });
        Ok(S3Response::new(ListObjectVersionsOutput {
            name: Some(input.bucket.clone()),
            prefix: query.echo(&input.prefix),
            key_marker: query.echo(&input.key_marker),
            max_keys: Some(keys.limit),
            is_truncated: Some(keys.next.is_some()),
            next_version_id_marker: keys.next.as_ref().map(|_| "null".to_owned()),
            next_key_marker: keys.next.map(|next| query.encode(&next)),
            versions: Some(versions.collect()),
            common_prefixes: Some(keys.prefixes),
            delimiter: query.delimiter(),
            encoding_type: input.encoding_type.clone(),
            ..ListObjectVersionsOutput::default()
        }))
    }

    pub(crate) async fn uploads(
        &self,
        request: S3Request<ListMultipartUploadsInput>,
    ) -> Answer<ListMultipartUploadsOutput> {
        let input = request.input;
        let query = query!(input, max_uploads);
        // A tilde sorts after all ids.
        let id = input.upload_id_marker.as_deref().filter(|id| !id.is_empty()).unwrap_or("~");
        let after = input.key_marker.as_ref().map(|key| format!("{key}\0{id}"));
        let keys = self.keys(UPLOADS, &query, after.as_deref()).await?;
        let split = |name: &str| match name.rsplit_once('\0') {
            Some((key, id)) if id.len() == ID_BYTES => (Some(query.encode(key)), Some(id.to_owned())),
            _ => (Some(query.encode(name)), None),
        };
        let uploads = keys.entries.iter().map(|(name, entry)| {
            let (key, upload_id) = split(name);
            MultipartUpload {
                key,
                upload_id,
                initiated: time(entry.modified),
                owner: owner(),
                ..Default::default()
            }
        });
        let (next_key_marker, next_upload_id_marker) = keys.next.as_deref().map(split).unwrap_or_default();
        Ok(S3Response::new(ListMultipartUploadsOutput {
            bucket: Some(input.bucket.clone()),
            prefix: query.echo(&input.prefix),
            key_marker: query.echo(&input.key_marker),
            upload_id_marker: input.upload_id_marker.clone(),
            max_uploads: Some(keys.limit),
            is_truncated: Some(keys.next.is_some()),
            next_key_marker,
            next_upload_id_marker,
            uploads: Some(uploads.collect()),
            common_prefixes: Some(keys.prefixes),
            delimiter: query.delimiter(),
            encoding_type: input.encoding_type.clone(),
            ..ListMultipartUploadsOutput::default()
        }))
    }

    /// `kind` is empty, or [`UPLOADS`].
    async fn keys(&self, kind: &str, query: &Query<'_>, after: Option<&str>) -> S3Result<Keys> {
        let (start, limit) = (format!("{kind}{}/", query.bucket), page_size(query.limit)?);
        self.current(&bucket_record(query.bucket)?).await?;
        let [prefix, after] =
            [query.prefix.as_deref(), after].map(|key| [&start, key.unwrap_or_default()].concat());
        let listing = Listing {
            prefix: &prefix,
            delimiter: query.delimiter.as_deref().unwrap_or_default(),
            suffix_bytes: if kind == UPLOADS { ID_BYTES + 1 } else { 0 },
            after: &after,
            limit: limit as usize,
        };
        let page = self.vault.page(listing).await.map_err(failed)?;
        let key = |mut name: String| name.split_off(start.len());
        let common = |name| CommonPrefix { prefix: Some(query.encode(&key(name))) };
        Ok(Keys {
            entries: page.entries.into_iter().map(|entry| (key(entry.name.to_string()), entry)).collect(),
            prefixes: page.prefixes.into_iter().map(common).collect(),
            next: page.next.map(key),
            limit,
        })
    }
}
