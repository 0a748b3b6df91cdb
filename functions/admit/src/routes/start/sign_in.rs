//! `GET /sign-in`: the settings with which `muster login` gets a token. They are public.

use adapters::config::SignIn;
use api::caller::SignInSettings;

use crate::web::answer::{self, Answered};
use crate::web::problems::NOT_FOUND;

pub(crate) fn show(sign_in: Option<&SignIn>) -> Answered {
    let sign_in =
        sign_in.ok_or_else(|| NOT_FOUND.because("this server has no sign-in for people, because its setting PAGE_CLIENT_ID is not set"))?;
    answer::ok(&SignInSettings {
        issuer: sign_in.issuer.clone(),
        client_id: sign_in.login_client_id.as_ref().unwrap_or(&sign_in.client_id).clone(),
        client_secret: sign_in.login_client_secret.clone(),
        scope: sign_in.scope.clone(),
        audience: sign_in.audience.clone(),
        token: sign_in.token().to_owned(),
        port: sign_in.login_port,
    })
}
