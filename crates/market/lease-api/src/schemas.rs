//! Parts of the OpenAPI document that no type of the interface describes. Only the test that compares the document
//! with the handlers needs them.

use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{KnownFormat, ObjectBuilder, Schema, SchemaFormat, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::ErrorBody;

/// Describes error responses in the document.
#[derive(utoipa::IntoResponses)]
#[response(status = "default", description = "Refused or failed, with the reason")]
pub(crate) struct Failed(#[expect(dead_code, reason = "only its type is told")] ErrorBody);

/// Describes the body of a manifest in the document.
pub(crate) struct ManifestBody;

impl PartialSchema for ManifestBody {
    fn schema() -> RefOr<Schema> {
        let description =
            "The canonical manifest (docs/reference/manifest.md), byte for byte as it was hashed";
        ObjectBuilder::new().schema_type(Type::Object).description(Some(description)).into()
    }
}

impl ToSchema for ManifestBody {}

/// Describes the body of a tar archive in the document.
pub(crate) struct ArchiveBody;

impl PartialSchema for ArchiveBody {
    fn schema() -> RefOr<Schema> {
        let bytes = SchemaFormat::KnownFormat(KnownFormat::Binary);
        ObjectBuilder::new().schema_type(Type::String).format(Some(bytes)).into()
    }
}

impl ToSchema for ArchiveBody {}
