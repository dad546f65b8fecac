//! TLS configurations and certificate verifiers: TLS 1.3 with aws-lc-rs, without resumption and early data.
//!
//! The server accepts every well-formed client certificate in the handshake if the client proves to hold its key.
//! Access is checked afterwards, so that a refusal is an HTTP response with a reason instead of a closed
//! connection. The client trusts only the pins in the registry and ignores the certificate's name and dates.

use std::sync::Arc;

use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::server::NoServerSessionStorage;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, CipherSuite, ClientConfig, DigitallySignedStruct, DistinguishedName, Error,
    ServerConfig, SignatureScheme,
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};

use crate::authorisation::MAX_CERTIFICATE;
use crate::{ClientIdentity, IdentityError, Pin, ServerIdentity};

/// The cryptography for TLS. It prefers AES-128, as browsers do: that has 10 rounds where AES-256 has 14, and the keys
/// of the certificates are no stronger.
fn provider() -> Arc<CryptoProvider> {
    let mut provider = rustls::crypto::aws_lc_rs::default_provider();
    provider.cipher_suites.sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    Arc::new(provider)
}

/// Accepts any well-formed client certificate of limited size whose key the client proves to hold.
#[derive(Debug)]
struct AnyProvenKey {
    provider: Arc<CryptoProvider>,
    /// Whether clients without a certificate are refused.
    mandatory: bool,
}

impl ClientCertVerifier for AnyProvenKey {
    fn client_auth_mandatory(&self) -> bool {
        self.mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if end_entity.len() > MAX_CERTIFICATE || Pin::of_certificate(end_entity).is_none() {
            return Err(Error::InvalidCertificate(CertificateError::BadEncoding));
        }
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Accepts only servers that prove to hold a key with one of the pins.
#[derive(Debug)]
struct PinnedVerifier {
    pins: Vec<Pin>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for PinnedVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let pin = Pin::of_certificate(end_entity).ok_or(CertificateError::BadEncoding)?;
        if self.pins.contains(&pin) {
            return Ok(ServerCertVerified::assertion());
        }
        Err(Error::General(format!("the server's key is {pin}, not the one in the provider registry")))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// TLS configuration of a provider's lease API, with HTTP/2 and HTTP/1.1. The client certificate is optional,
/// since some endpoints are public, and missing ones are reported with an HTTP response.
///
/// # Errors
/// [`IdentityError::Tls`] when rustls does not accept the key.
pub fn server_config(identity: &ServerIdentity) -> Result<ServerConfig, IdentityError> {
    build_server_config(identity, false, vec![b"h2".to_vec(), b"http/1.1".to_vec()])
}

/// TLS configuration of a server that identifies its clients by pins, such as a gateway for light nodes. Every
/// client must prove to hold a key, whose pin the caller checks afterwards. One of the `protocols` (ALPN) must be
/// common.
///
/// # Errors
/// [`IdentityError::Tls`] when rustls does not accept the key.
pub fn peer_server_config(
    identity: &ServerIdentity,
    protocols: Vec<Vec<u8>>,
) -> Result<ServerConfig, IdentityError> {
    build_server_config(identity, true, protocols)
}

fn build_server_config(
    identity: &ServerIdentity,
    mandatory: bool,
    protocols: Vec<Vec<u8>>,
) -> Result<ServerConfig, IdentityError> {
    let provider = provider();
    let mut config = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_client_cert_verifier(Arc::new(AnyProvenKey { provider, mandatory }))
        .with_single_cert(vec![identity.certificate().clone()], identity.key())?;
    // Resumption is disabled, since a resumed session would skip the check of the certificate.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    config.alpn_protocols = protocols;
    Ok(config)
}

/// TLS configuration of a lease API client. It trusts the keys with these pins (the registry's current and next
/// one) and presents `identity`.
///
/// # Errors
/// [`IdentityError::Tls`] when rustls does not accept the key.
pub fn client_config(
    pins: Vec<Pin>,
    identity: Option<&ClientIdentity>,
) -> Result<ClientConfig, IdentityError> {
    let certificate = identity.map(|identity| (identity.certificate().clone(), identity.key()));
    build_client_config(pins, certificate, Vec::new())
}

/// TLS configuration of a client of [`peer_server_config`], which presents a permanent key instead of a wallet's
/// authorisation.
///
/// # Errors
/// [`IdentityError::Tls`] when rustls does not accept the key.
pub fn peer_client_config(
    pins: Vec<Pin>,
    identity: &ServerIdentity,
    protocols: Vec<Vec<u8>>,
) -> Result<ClientConfig, IdentityError> {
    build_client_config(pins, Some((identity.certificate().clone(), identity.key())), protocols)
}

fn build_client_config(
    pins: Vec<Pin>,
    certificate: Option<(CertificateDer<'static>, PrivateKeyDer<'static>)>,
    protocols: Vec<Vec<u8>>,
) -> Result<ClientConfig, IdentityError> {
    let provider = provider();
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(PinnedVerifier { pins, provider }));
    let mut config = match certificate {
        Some((certificate, key)) => builder.with_client_auth_cert(vec![certificate], key)?,
        None => builder.with_no_client_auth(),
    };
    config.resumption = Resumption::disabled();
    config.alpn_protocols = protocols;
    Ok(config)
}
