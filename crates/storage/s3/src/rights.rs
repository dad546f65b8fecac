//! What a limited key may do. An operation that is not listed here is refused.

use iono_vault::ObjectName;
use s3s::path::S3Path;
use serde::{Deserialize, Serialize};

/// What a key may do, and where.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Rights {
    /// The bucket, and what the keys of its objects begin with.
    pub scope: ObjectName,
    /// What the key may do within its scope.
    pub permission: Permission,
}

/// What a key may do within its scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Permission {
    /// It lists and reads objects.
    Read,
    /// It lists, reads, writes, replaces and removes objects.
    Write,
    /// It only adds objects under new names.
    Append,
}

impl Permission {
    /// The permission's name in JSON and on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Append => "append",
        }
    }

    fn allows(self, operation: &str) -> bool {
        match operation {
            // Clients ask these before they do anything else.
            "ListBuckets" | "HeadBucket" | "GetBucketLocation" | "GetBucketVersioning" => true,
            "GetObject"
            | "HeadObject"
            | "GetObjectAttributes"
            | "GetObjectTagging"
            | "GetObjectAcl"
            | "GetBucketAcl"
            | "ListObjects"
            | "ListObjectsV2"
            | "ListObjectVersions" => self != Self::Append,
            // An upload's id is known only to whoever has begun it, and to those who may list uploads.
            "CreateBucket"
            | "PutObject"
            | "CreateMultipartUpload"
            | "UploadPart"
            | "ListParts"
            | "CompleteMultipartUpload"
            | "AbortMultipartUpload" => self != Self::Read,
            "CopyObject"
            | "UploadPartCopy"
            | "DeleteObject"
            | "DeleteObjects"
            | "PutObjectTagging"
            | "DeleteObjectTagging"
            | "PutObjectAcl"
            | "ListMultipartUploads" => self == Self::Write,
            _ => false,
        }
    }
}

impl Rights {
    /// Whether an operation is allowed at a request's path. The caller has to check other names in the request, such as
    /// the source of a copy, with [`Rights::cover`].
    pub(crate) fn allow(&self, operation: &str, path: &S3Path) -> bool {
        let is_in_scope = match path {
            S3Path::Root => true,
            S3Path::Bucket { bucket } => **bucket == *self.scope.bucket(),
            S3Path::Object { bucket, key } => self.cover(bucket, key),
        };
        is_in_scope && self.permission.allows(operation)
    }

    /// Whether an object's key is within the scope. If `key` is a prefix, the answer holds for all keys that begin with
    /// it.
    pub(crate) fn cover(&self, bucket: &str, key: &str) -> bool {
        bucket == self.scope.bucket() && key.starts_with(self.scope.key())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_has_the_operations_of_its_permission_within_its_scope() {
        let inside = S3Path::object("backup", "web/a");
        let bucket = S3Path::bucket("backup");
        // The last column is for the permissions read, write and append.
        for (operation, path, expected) in [
            ("GetObject", &inside, [true, true, false]),
            ("PutObject", &inside, [false, true, true]),
            ("CopyObject", &inside, [false, true, false]),
            ("DeleteObject", &inside, [false, true, false]),
            ("ListObjectsV2", &bucket, [true, true, false]),
            ("HeadBucket", &bucket, [true; 3]),
            ("DeleteBucket", &bucket, [false; 3]),
            ("PutBucketCors", &bucket, [false; 3]),
            ("HeadBucket", &S3Path::bucket("backups"), [false; 3]),
            ("PutObject", &S3Path::object("backup", "web"), [false; 3]),
            ("GetObject", &S3Path::object("backups", "web/a"), [false; 3]),
        ] {
            let allows = |permission| {
                Rights { scope: "backup/web/".parse().unwrap(), permission }.allow(operation, path)
            };
            let allowed = [Permission::Read, Permission::Write, Permission::Append].map(allows);
            assert_eq!(allowed, expected, "{operation} {path:?}");
        }
    }
}
