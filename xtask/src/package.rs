//! `cargo xtask package`: builds an archive for this machine's system, and on Linux also a Debian package.
//!
//! Both contain the same files. They come from `packaging/` and from the program itself, which writes its manual pages
//! and completions.

use std::env::consts::EXE_SUFFIX;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context, Result, ensure};

use crate::count::Count;
use crate::progress::ProgressLine;
use crate::release::{self, System};
use crate::task::Outcome;
use crate::workspace::{self, empty, read_text, root, target, walk};
use crate::{crates, lab, pgo, program, run, setup, third_party, toolchain};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(900);

/// The folder for the alert rules and the dashboard, below `/usr`.
const MONITORING: &str = "share/zebu/monitoring";

/// The shells for which completions are installed, with the file's path below `/usr/share`.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "bash-completion/completions/zebu"),
    ("fish", "fish/vendor_completions.d/zebu.fish"),
    ("zsh", "zsh/vendor-completions/_zebu"),
];

/// Debian has the text of common licences in one place.
const COPYRIGHT: &str = "\
Zebu is licensed under the Apache License, version 2.0: /usr/share/common-licenses/Apache-2.0

Licences of the libraries that it contains: /usr/share/doc/zebu/licenses-of-libraries
";

/// The oldest C library with which a program works that needs nothing newer.
const OLDEST_GLIBC: (u32, u32) = (2, 17);

/// Options of `cargo xtask package`.
#[derive(Debug, clap::Args)]
#[group(id = "package")]
pub struct PackageArgs {
    /// Build without profile-guided optimisation. It builds sooner, but runs slower.
    #[arg(long)]
    no_pgo: bool,
    /// Build the static program for Linux, which needs no C library. It gets no Debian package.
    #[arg(long = "static")]
    is_static: bool,
    /// Pack this program instead of building one.
    #[arg(long, value_name = "FILE", conflicts_with = "no_pgo")]
    program: Option<PathBuf>,
    /// Build the files of the release with this git tag. Their version has no time and commit.
    #[arg(long, value_name = "TAG")]
    release: Option<String>,
    /// Pack all crates for crates.io instead, into target/crates/package/. Nothing is published.
    #[arg(long, conflicts_with_all = ["no_pgo", "is_static", "program", "release"])]
    crates: bool,
}

/// Builds the packages and the list of their checksums, and returns their paths.
///
/// # Errors
/// A tool is missing or fails, a file can't be written, or the tag or the program doesn't fit a release.
pub fn build(args: &PackageArgs) -> Result<Vec<PathBuf>> {
    let progress = ProgressLine::start("package");
    if args.crates {
        lab::build_with(&progress)?;
        return crates::build(&progress).inspect(|_| progress.finish("built"));
    }

    if args.is_static {
        setup::linux()?;
    }
    let system = System::here(args.is_static);
    let version = match &args.release {
        Some(tag) => release::version_of(tag)?,
        None => version(&progress)?,
    };
    let zebu = match &args.program {
        Some(file) => fs::canonicalize(file).with_context(|| format!("can't read {}", file.display()))?,
        None => compile(system, args.no_pgo, &progress)?,
    };
    if args.release.is_some() {
        check_for_release(&zebu, &version, &progress)?;
    }

    let mut files = pack(zebu, system, version, &progress)?;
    let lacks_debian = system.has_glibc() && !files.iter().any(|file| is_debian(file));
    files.push(release::write_checksums(&folder(), &files)?);
    progress.finish(if lacks_debian {
        "built without the Debian package, which needs the program dpkg-deb (package dpkg)"
    } else {
        "built"
    });
    Ok(files)
}

fn check_for_release(zebu: &Path, version: &str, progress: &ProgressLine) -> Result<()> {
    let said = run::require_success(Command::new(zebu).arg("--version"), progress, COMMAND_TIMEOUT)?;
    ensure!(
        said.split_whitespace().nth(1) == Some(version),
        "{} is {}, but the release is {version}; build it again",
        zebu.display(),
        said.trim()
    );
    release::check_glibc(required_glibc(&read(zebu)?))
}

/// Where the packages are written.
fn folder() -> PathBuf {
    target().join("package")
}

fn is_debian(package: &Path) -> bool {
    package.extension().is_some_and(|extension| extension == "deb")
}

/// Builds the lab, and the program that contains it.
fn compile(system: System, no_pgo: bool, progress: &ProgressLine) -> Result<PathBuf> {
    if system.is_static {
        setup::program("musl-gcc", "musl-tools", progress)?;
    }
    lab::build_with(progress)?;

    if system.is_static {
        let triple = format!("{}-unknown-linux-musl", system.arch);
        toolchain::rust_target(&triple, progress)?;
        return pgo::build_for(&triple, &target(), &[], progress);
    }
    if system.os == "windows" {
        // Not every Windows has the runtime of Visual C++.
        let flags = ["-Ctarget-feature=+crt-static".to_owned()];
        return pgo::build_for(&toolchain::rustc_value("host-tuple", progress)?, &target(), &flags, progress);
    }
    // The training has only run on Linux.
    if no_pgo || !system.is_linux() {
        return program::optimised(pgo::PROFILE, progress);
    }
    pgo::binary(progress).context("profile-guided optimisation failed; `--no-pgo` builds packages without it")
}

/// Tests that the packages can be built, and that the program in them works.
///
/// # Errors
/// As [`build`].
pub fn test(progress: &ProgressLine) -> Result<Outcome> {
    // The two builds for profile-guided optimisation would take too long. No test runs them, only their training.
    let zebu = program::with_lab(progress)?;
    let training = target().join("test-data/training");
    pgo::training::run(&zebu, &training, &training, progress)?;
    let packages = pack(zebu, System::here(false), version(progress)?, progress)?;
    let mut count = Count::default();
    for package in packages {
        let dir = empty(&folder().join("scratch/unpacked"))?;
        let prefix = if is_debian(&package) {
            run::require_success(
                Command::new("dpkg-deb").arg("--extract").arg(&package).arg(&dir),
                progress,
                COMMAND_TIMEOUT,
            )?;
            dir.join("usr")
        } else {
            let mut tar = Command::new("tar");
            tar.args(["--extract", "--strip-components=1", "--directory"]).arg(&dir).arg("--file").arg(&package);
            run::require_success(&mut tar, progress, COMMAND_TIMEOUT)?;
            dir
        };
        let program = prefix.join("bin/zebu");
        let is_installed = |name| prefix.join(MONITORING).join(name).is_file();
        count = count + Count::check(is_installed("alerts.yml") && is_installed("dashboard.json"));
        let version = run::require_success(Command::new(program).arg("--version"), progress, COMMAND_TIMEOUT)?;
        count = count + Count::check(version.trim() == format!("zebu {}", workspace::version()));
    }
    count = count + Count::check(program_crate_is_whole(progress)?);
    Ok(Outcome { count, output: String::new() })
}

/// Whether the program's crate has what it can't build itself.
fn program_crate_is_whole(progress: &ProgressLine) -> Result<bool> {
    let name = concat!("zebu-", env!("CARGO_PKG_VERSION"), ".crate");
    let file = crates::build(progress)?.into_iter().find(|file| file.ends_with(name)).context("zebu was not packed")?;

    let listed = run::require_success(Command::new("tar").arg("-tf").arg(file), progress, COMMAND_TIMEOUT)?;
    let wanted = ["dist/index.html", "static/scenarios/leader-crash.json", "static/texts/en/scenario-file.json"];
    Ok(wanted.iter().all(|file| listed.contains(&format!("/bundled/{file}\n"))))
}

fn pack(zebu: PathBuf, system: System, version: String, progress: &ProgressLine) -> Result<Vec<PathBuf>> {
    let is_in_folder = fs::canonicalize(folder()).is_ok_and(|folder| zebu.starts_with(folder));
    ensure!(!is_in_folder, "{} is in the folder that is emptied for the packages; copy it elsewhere", zebu.display());

    let out = empty(&folder())?;
    let files = Files::collect(zebu, system, version, progress)?;
    let mut packages = vec![archive(&files, &out, progress)?];
    if system.has_glibc() && setup::on_path("dpkg-deb").is_some() {
        packages.push(debian(&files, &out, progress)?);
    }
    Ok(packages)
}

/// What a package consists of.
struct Files {
    zebu: PathBuf,
    system: System,
    version: String,
    /// `zoo.cfg` of a standalone server.
    config: String,
    /// A folder with the manual pages.
    manual: PathBuf,
    /// Each shell with its completions.
    completions: Vec<(&'static str, &'static str, String)>,
    /// The licences of all libraries.
    third_party: String,
}

impl Files {
    fn collect(zebu: PathBuf, system: System, version: String, progress: &ProgressLine) -> Result<Self> {
        let scratch = empty(&folder().join("scratch"))?;
        let manual = scratch.join("man1");
        let say = |args: &[&str]| run::require_success(Command::new(&zebu).args(args), progress, COMMAND_TIMEOUT);
        say(&["man", &manual.to_string_lossy()])?;
        let completions = COMPLETIONS
            .into_iter()
            .map(|(shell, path)| Ok((shell, path, say(&["completions", shell])?)))
            .collect::<Result<_>>()?;
        let config = read_text(&root().join("packaging/zoo.cfg"))?;
        let third_party = third_party::licences(progress)?;
        Ok(Self { zebu, system, version, config, manual, completions, third_party })
    }
}

/// The version with the time and the commit, so that package managers take a later build as an upgrade.
fn version(progress: &ProgressLine) -> Result<String> {
    let mut git = Command::new("git");
    git.current_dir(root()).args(["log", "-1", "--date=format:%Y%m%d%H%M%S", "--format=%cd.%h"]);
    let commit = run::capture(&mut git, progress, COMMAND_TIMEOUT)?;
    let version = env!("CARGO_PKG_VERSION");
    // An archive of the source has no history.
    Ok(if commit.status.success() { format!("{version}+{}", commit.output.trim()) } else { version.to_owned() })
}

/// An archive with one folder.
fn archive(files: &Files, out: &Path, progress: &ProgressLine) -> Result<PathBuf> {
    let name = files.system.folder_name(&files.version);
    let dir = empty(&out.join(&name))?;
    copy(&files.zebu, &dir.join(format!("bin/zebu{EXE_SUFFIX}")), 0o755)?;
    copy_all(&files.manual, &dir.join("share/man/man1"))?;
    for (_, path, script) in &files.completions {
        write(&dir.join("share").join(path), script, 0o644)?;
    }
    copy(&root().join("LICENSE"), &dir.join("LICENSE"), 0o644)?;
    write(&dir.join("LICENSES-OF-LIBRARIES"), &files.third_party, 0o644)?;
    if files.system.is_linux() {
        add_files_for_servers(files, &dir)?;
    }

    let archive = files.system.archive_name(&files.version);
    let mut tar = Command::new("tar");
    // Only GNU tar has these options.
    if files.system.is_linux() {
        tar.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
    }
    // The names are relative, because tar may take `C:` for a host. The variable keeps macOS from adding `._` files.
    tar.current_dir(out).env("COPYFILE_DISABLE", "1").args(["-czf", &archive, &name]);
    run::require_success(&mut tar, progress, COMMAND_TIMEOUT)?;
    Ok(out.join(archive))
}

fn add_files_for_servers(files: &Files, dir: &Path) -> Result<()> {
    write(&dir.join("etc/zoo.cfg"), &files.config, 0o644)?;
    for name in ["zebu.service", "Containerfile", "compose.yaml", "kubernetes.yaml"] {
        copy(&root().join("packaging").join(name), &dir.join(name), 0o644)?;
    }
    for name in
        ["container/zebu-entrypoint", "container/zebu-health", "container/zebu-other-images", "container/zebu-pod"]
    {
        copy(&root().join("packaging").join(name), &dir.join(name), 0o755)?;
    }
    copy_all(&root().join("packaging/monitoring"), &dir.join(MONITORING))
}

/// A package for Debian and its derivatives.
fn debian(files: &Files, out: &Path, progress: &ProgressLine) -> Result<PathBuf> {
    let architecture = files.system.debian_arch();
    let dir = empty(&out.join("debian"))?;
    copy(&files.zebu, &dir.join("usr/bin/zebu"), 0o755)?;
    write(&dir.join("etc/zebu/zoo.cfg"), &files.config, 0o644)?;
    copy(&root().join("packaging/zebu.service"), &dir.join("usr/lib/systemd/system/zebu.service"), 0o644)?;
    write(&dir.join("usr/share/doc/zebu/copyright"), COPYRIGHT, 0o644)?;
    write(&dir.join("usr/share/doc/zebu/licenses-of-libraries"), &files.third_party, 0o644)?;
    copy_all(&root().join("packaging/monitoring"), &dir.join("usr").join(MONITORING))?;
    let manual = dir.join("usr/share/man/man1");
    copy_all(&files.manual, &manual)?;
    run::require_success(Command::new("gzip").args(["-9n", "--recursive"]).arg(&manual), progress, COMMAND_TIMEOUT)?;
    for (_, path, script) in &files.completions {
        write(&dir.join("usr/share").join(path), script, 0o644)?;
    }
    let (major, minor) = required_glibc(&read(&files.zebu)?);
    let control = format!(
        "Package: zebu\nVersion: {}\nArchitecture: {architecture}\nSection: net\nPriority: optional\n\
         Maintainer: The Zebu maintainers\n\
         Depends: libc6 (>= {major}.{minor}), libgcc-s1, passwd\n\
         Recommends: libgssapi-krb5-2\n\
         Description: ZooKeeper-compatible coordination server\n \
         Zebu works with the clients, configuration and data of Apache ZooKeeper.\n \
         The package contains the server, command line tools, a simulator and a lab\n \
         that shows in the browser how the servers elect, agree and recover.\n",
        files.version
    );
    write(&dir.join("DEBIAN/control"), &control, 0o644)?;
    write(&dir.join("DEBIAN/conffiles"), "/etc/zebu/zoo.cfg\n", 0o644)?;
    for script in ["postinst", "prerm", "postrm"] {
        copy(&root().join("packaging/debian").join(script), &dir.join("DEBIAN").join(script), 0o755)?;
    }
    let package = out.join(files.system.debian_name(&files.version));
    let mut dpkg = Command::new("dpkg-deb");
    // dpkg-deb refuses the folders that a strict umask creates.
    run::require_success(Command::new("chmod").args(["-R", "u=rwX,go=rX,g-s"]).arg(&dir), progress, COMMAND_TIMEOUT)?;
    // Ubuntu's default is zstd, which not every dpkg can read.
    dpkg.args(["--root-owner-group", "-Zxz", "--build"]).arg(&dir).arg(&package);
    run::require_success(&mut dpkg, progress, COMMAND_TIMEOUT)?;
    Ok(package)
}

/// The version of the C library that a program needs. Its symbols are marked with the version that introduced them.
fn required_glibc(program: &[u8]) -> (u32, u32) {
    const MARK: &[u8] = b"GLIBC_";
    let versions = program.windows(MARK.len()).enumerate().filter(|(_, bytes)| *bytes == MARK).filter_map(|(at, _)| {
        let rest = program.get(at + MARK.len()..)?;
        let text = rest.split(|byte| !byte.is_ascii_digit() && *byte != b'.').next()?;
        let mut numbers = std::str::from_utf8(text).ok()?.split('.').map(|number| number.parse().ok());
        Some((numbers.next()??, numbers.next()??))
    });
    versions.fold(OLDEST_GLIBC, Ord::max)
}

fn read(file: &Path) -> Result<Vec<u8>> {
    fs::read(file).with_context(|| format!("can't read {}", file.display()))
}

fn copy(from: &Path, to: &Path, mode: u32) -> Result<()> {
    write(to, read(from)?, mode)
}

fn copy_all(from: &Path, to: &Path) -> Result<()> {
    walk(from)?.iter().try_for_each(|name| copy(&from.join(name), &to.join(name), 0o644))
}

fn write(to: &Path, content: impl AsRef<[u8]>, mode: u32) -> Result<()> {
    let unwritable = || format!("can't write {}", to.display());
    fs::create_dir_all(to.parent().unwrap_or(to)).with_context(unwritable)?;
    fs::write(to, content).with_context(unwritable)?;
    set_mode(to, mode).with_context(unwritable)
}

#[cfg(unix)]
fn set_mode(file: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(file, std::os::unix::fs::PermissionsExt::from_mode(mode))
}

/// Windows has no modes.
#[cfg(not(unix))]
fn set_mode(_: &Path, _: u32) -> io::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_symbol_decides_which_c_library_is_needed() {
        assert_eq!(required_glibc(b"\0GLIBC_2.9\0GLIBC_2.34\0GLIBC_2.3.4\0GLIBC_PRIVATE\0"), (2, 34));
        assert_eq!(required_glibc(b"\0GLIBC_2.4\0"), OLDEST_GLIBC);
    }
}
