//! What holds for any input; also for the fuzz target.

use iono_sharing::{
    Content, DomainName, DomainOverview, Header, Link, LinkKey, LinkUrl, Overview, Site, SiteName,
};
use iono_vault::{decode, encode};

/// Nothing may panic, and what passes its check can be served.
pub(crate) fn read(bytes: &[u8]) {
    let is_whole = |content: &Content| content.locate(&(0..u64::MAX)) == content.extents;
    if let Some(link) = decode::<Link>(bytes).ok().filter(|link| link.check().is_ok()) {
        assert!(is_whole(&link.content) && encode(&link).len() <= Link::MAX_BYTES);
        assert_eq!(decode(&encode(&link)), Ok(link));
    }
    if let Some(site) = decode::<Site>(bytes).ok().filter(|site| site.check().is_ok()) {
        assert!(site.files.iter().all(|file| is_whole(&file.content) && !file.path.starts_with(['/', '\\'])));
        assert_eq!(decode(&encode(&site)), Ok(site));
    }
    let _ = decode::<Overview>(bytes);
    let _ = decode::<DomainOverview>(bytes);
    let key = LinkKey([7; 32]);
    assert!(key.open(bytes).is_err());

    let Ok(text) = str::from_utf8(bytes) else { return };
    let header = Header { name: text.to_owned(), size: bytes.len() as u64 };
    if let Ok(sealed) = key.seal(&header) {
        let name = header.file_name();
        assert!(!name.is_empty() && !name.starts_with('.') && !name.contains(['/', '\n']));
        assert_eq!(key.open(&sealed), Ok(header));
    }
    if let Ok(url) = text.parse::<LinkUrl>() {
        assert!(url.to_string().parse() == Ok(url));
    }
    if let Ok(domain) = text.parse::<DomainName>() {
        assert!(domain.proof_name().len() <= 253 && !domain.as_str().contains(['/', ':', '*', '\n']));
        assert_eq!(domain.as_str().parse(), Ok(domain));
    }
    if let Ok(name) = text.parse::<SiteName>() {
        let label = name.label(Default::default());
        assert!(label.len() <= 63 && !label.contains('.') && !label.contains("--"));
    }
}
