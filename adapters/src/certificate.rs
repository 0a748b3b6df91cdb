//! Says what to do about a certificate that the TLS library has refused.

/// Whether an error of the HTTP client is about the server's certificate.
pub fn is_refused(error: &str) -> bool {
    error.contains("invalid peer certificate")
}

/// The error of the HTTP client, with its remedy if it is about the server's certificate.
pub fn with_remedy(error: String) -> String {
    if !is_refused(&error) {
        return error;
    }
    let text = error.to_lowercase().replace(' ', "");
    let remedy = if text.contains("causedasendentity") {
        "the server uses the certificate of an authority as its own; give it one with basicConstraints=CA:FALSE"
    } else if text.contains("notvalidforname") {
        "use a name that the certificate has in its subjectAltName"
    } else if text.contains("expired") || text.contains("notvalidyet") {
        "renew the certificate, or correct this machine's clock"
    } else {
        "to trust a private authority, set SSL_CERT_FILE to a PEM file with its certificate"
    };
    format!("{error}; {remedy}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_refused_certificate_has_its_remedy() {
        for (cause, remedy) in [
            ("UnknownIssuer", "SSL_CERT_FILE"),
            ("Other(OtherError(CaUsedAsEndEntity))", "CA:FALSE"),
            ("certificate not valid for name \"git\"", "subjectAltName"),
            ("certificate expired: verification time 2", "renew"),
        ] {
            assert!(with_remedy(format!("invalid peer certificate: {cause}")).contains(remedy), "{cause}");
        }
        assert_eq!(with_remedy("connection refused".to_owned()), "connection refused");
    }
}
