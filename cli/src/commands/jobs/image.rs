//! Reads the options of `iono run` for a job's image.

use iono_client::images::{Dockerfile, Secret, login_for};
use iono_client::{Client, Error, ErrorKind, Result};
use iono_jobs::{ImageOptions, JobSettings, JobSpec};

use crate::args::image::OwnImage;

const PASSWORD_VARIABLE: &str = "IONO_REGISTRY_PASSWORD";

/// Gives the job the image, the login and the working directory that the options ask for.
pub(super) async fn apply(
    client: &Client,
    args: &OwnImage,
    spec: &mut JobSpec,
    settings: &mut JobSettings,
) -> Result<()> {
    settings.workdir.clone_from(&args.workdir);
    if let Some(user) = &args.send_login {
        settings.registry_login = Some(login_for(&spec.image, user, &password()?));
    }
    let mut options = ImageOptions::default();
    options.build = dockerfile(args);
    options.platform.clone_from(&args.platform);
    options.apply(client, spec, settings).await
}

fn password() -> Result<String> {
    std::env::var(PASSWORD_VARIABLE).map_err(|_| {
        Error::new(ErrorKind::Usage, format!("--send-login needs the password in {PASSWORD_VARIABLE}"))
            .hint("providers can keep it, so use a token that can only read this image")
    })
}

fn dockerfile(args: &OwnImage) -> Option<Dockerfile> {
    let mut dockerfile = Dockerfile::in_folder(args.build.as_ref()?);
    if let Some(path) = &args.dockerfile {
        dockerfile.path.clone_from(path);
    }
    dockerfile.target.clone_from(&args.target);
    for argument in &args.build_arg {
        dockerfile.args.insert(argument.name.clone(), Secret::new(&argument.value));
    }
    Some(dockerfile)
}
