//! Finds the program of a command, and the real files that it needs.

mod scripts;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::format::{Format, MAX_INTERPRETERS};
use super::launch::{Launch, Mounts, is_within, normalize};
use super::surroundings::Surroundings;
use super::{Command, CommandLine, FOLDER, ResolveError};

pub(super) const LIBRARY_CACHE: &str = "/etc/ld.so.cache";
/// What every executable may read.
const SYSTEM: [&str; 10] = [
    "/bin",
    "/lib",
    "/lib64",
    "/sbin",
    "/usr",
    "/etc/alternatives",
    "/etc/protocols",
    "/etc/services",
    "/etc/ssl/openssl.cnf",
    LIBRARY_CACHE,
];
/// The starts of the names in `/etc` to which distributions move parts of a runtime.
const RUNTIME_SETTINGS: [&str; 4] = ["crypto-policies", "java", "perl", "python"];
/// What belongs to an installation, beside its folder of programs.
const INSTALLATION: [&str; 7] =
    ["conf", "lib", "lib64", "libexec", "pyvenv.cfg", "release", "ssl/openssl.cnf"];
const SYSTEM_PATH: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];
/// The variables whose absolute paths are readable.
const PATH_VARIABLES: [&str; 8] = [
    "CLASSPATH",
    "GEM_PATH",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "PATH",
    "PYTHONPATH",
    "RUBYLIB",
];
const DEFAULT_ENVIRONMENT: [(&str, &str); 5] = [
    ("HOME", "/"),
    ("LANG", "C.UTF-8"),
    ("NO_COLOR", "1"),
    // Keeps OpenSSL from `rdrand` and `rdseed` where `cpuid` cannot hide them.
    ("OPENSSL_ia32cap", "~0x4000000000000000:~0x40000"),
    ("PYTHONDONTWRITEBYTECODE", "1"),
];
const SHELLS: [&str; 3] = ["bash", "dash", "sh"];
const RUNTIMES: [&str; 5] = ["java", "node", "python", "python3", "ruby"];
const VERSION_MANAGERS: [&str; 6] = ["asdf", "jenv", "mise", "nodenv", "pyenv", "rbenv"];
const MAX_SCRIPT_SIZE: usize = 1 << 16;

type Result<T> = std::result::Result<T, ResolveError>;

struct Discovery {
    /// The real folder at which relative paths start.
    base: PathBuf,
    search_path: OsString,
    mounts: Mounts,
    /// The folders of the programs that were found by name, and their places in `search_path`.
    path: BTreeSet<(usize, PathBuf)>,
    environment: BTreeMap<String, String>,
    /// The words of shell scripts that have been tried as programs.
    guesses: BTreeSet<String>,
    /// The sources of Python's editable installs.
    editable: Vec<PathBuf>,
    /// The shell scripts that `scripts` has yet to search.
    scripts: Vec<PathBuf>,
    /// The folders named `bin` or `sbin` that programs were found in.
    installations: BTreeSet<PathBuf>,
}

pub(super) fn resolve(command: &Command) -> Result<Launch> {
    check_texts(command)?;
    let line = &command.line;
    let mut discovery = Discovery::new(command)?;
    for path in &command.readable {
        let path = discovery.base.join(path);
        to_text(&path.canonicalize().map_err(unreadable(&path))?)?;
        discovery.allow(&path);
    }
    let lists = PATH_VARIABLES.iter().filter_map(|name| line.env.get(*name));
    for path in lists.flat_map(|list| list.split(':')) {
        discovery.allow(Path::new(path.trim_end_matches('*')));
    }
    let program = discovery.add_program(&line.program, 0)?;
    if SHELLS.contains(&file_name(&program)) {
        for argument in &line.args {
            let script = discovery.base.join(argument);
            discovery.guess_programs(&read_script(&script).unwrap_or_else(|| argument.clone()));
        }
    }
    let start = Path::new(if command.folder.is_some() { FOLDER } else { "/" });
    let directory = start.join(line.current_dir.as_deref().unwrap_or_default());
    let directory = normalize(&to_text(&directory)?);
    let earlier_environment = discovery.environment(line, usize::MAX)?;
    discovery.add_surroundings(&directory, &program, line);
    let mut folders = std::env::split_paths(&discovery.search_path);
    let system = folders.position(|folder| folder == Path::new("/usr/bin"));
    let environment = discovery.environment(line, system.unwrap_or(usize::MAX))?;
    let mounts = discovery.mounts;
    Ok(Launch {
        id: 0,
        line: line.clone(),
        arguments: [&[mounts.node_path(&to_text(&program)?)], &line.args[..]].concat(),
        environment,
        earlier_environment,
        directory,
        mounts,
        traces_calls: std::env::var_os("SPLITBRAIN_STRACE").is_some_and(|value| value == "1"),
    })
}

/// Finds a program in the caller's `PATH`, unless it is in that of the command too.
pub(super) fn only_in_callers_path(launch: &Launch, name: &str) -> Option<PathBuf> {
    let find = |list: OsString| {
        std::env::split_paths(&list).map(|folder| folder.join(name)).find(|it| is_executable(it))
    };
    let own = find(launch.environment.get("PATH")?.into());
    find(std::env::var_os("PATH")?).filter(|_| own.is_none())
}

fn check_texts(Command { line, .. }: &Command) -> Result<()> {
    let mut texts = line.args.iter().chain(line.env.values()).chain(&line.current_dir);
    let bad_name = line.env.keys().find(|name| name.is_empty() || name.contains(['=', '\0']));
    let bad = bad_name.or(texts.find(|text| text.contains('\0')));
    bad.map_or(Ok(()), |text| Err(ResolveError::InvalidText { text: text.clone() }))
}

impl Discovery {
    fn new(command: &Command) -> Result<Discovery> {
        let base = command.folder.as_deref().filter(|path| !path.as_os_str().is_empty());
        let base = base.unwrap_or(Path::new("."));
        let base = base.read_dir().and_then(|_| base.canonicalize()).map_err(unreadable(base))?;
        let hidden = command.hidden.iter().map(|path| normalize(&format!("{FOLDER}/{path}")));
        let own_path = command.line.env.get("PATH").map(OsString::from);
        let mut discovery = Discovery {
            mounts: Mounts {
                folder: command.folder.as_ref().map(|_| to_text(&base)).transpose()?,
                hidden: hidden.collect(),
                ..Mounts::default()
            },
            base,
            search_path: own_path.or_else(|| std::env::var_os("PATH")).unwrap_or_default(),
            path: BTreeSet::new(),
            environment: DEFAULT_ENVIRONMENT.map(|(name, text)| (name.into(), text.into())).into(),
            guesses: BTreeSet::new(),
            editable: Vec::new(),
            scripts: Vec::new(),
            installations: BTreeSet::new(),
        };
        let settings = fs::read_dir("/etc").into_iter().flatten().flatten();
        let settings = settings
            .map(|entry| entry.path())
            .filter(|path| RUNTIME_SETTINGS.iter().any(|start| file_name(path).starts_with(start)));
        for path in SYSTEM.map(PathBuf::from).into_iter().chain(settings) {
            discovery.allow(&path);
        }
        Ok(discovery)
    }

    /// Returns the variables of a node. Its `PATH` has only the folders that it needs, so that a
    /// counterexample replays from another shell. The system's are at the place `system`.
    fn environment(&self, line: &CommandLine, system: usize) -> Result<BTreeMap<String, String>> {
        let mut folders = Vec::new();
        for (place, folder) in &self.path {
            folders.push((*place, self.mounts.node_path(&to_text(folder)?)));
        }
        folders.retain(|(_, folder)| !SYSTEM_PATH.contains(&folder.as_str()));
        folders.push((system, SYSTEM_PATH.join(":")));
        folders.sort();
        let path = Vec::from_iter(folders.into_iter().map(|(_, folder)| folder)).join(":");
        let mut environment = self.environment.clone();
        environment.insert("PATH".into(), path);
        environment.extend(line.env.clone());
        Ok(environment)
    }

    /// Makes an absolute path readable, with the links on the way to it, if it exists.
    fn allow(&mut self, path: &Path) {
        if path.is_absolute()
            && let Ok(target) = path.canonicalize()
        {
            self.allow_links(path);
            self.mount(&target);
        }
    }

    fn allow_links(&mut self, path: &Path) {
        for link in path.ancestors() {
            if link.ends_with("..")
                && let Ok(folder) = parent(link).canonicalize()
            {
                self.mounts.passages.extend(to_text(&folder));
            }
            if let Ok(target) = link.read_link() {
                let link = with_canonical_parent(link);
                self.mount(&link);
                self.allow_links(&parent(&link).join(target));
            }
        }
    }

    fn mount(&mut self, path: &Path) {
        let Mounts { folder, readable, .. } = &mut self.mounts;
        if let Some(path) = path.to_str()
            && !readable.iter().chain(&*folder).any(|top| is_within(path, top))
        {
            readable.insert(path.to_string());
        }
    }

    /// Finds a program as a shell does, and replaces a shim with the program that it stands for.
    fn find(&mut self, name: &str) -> Result<PathBuf> {
        let not_found = || ResolveError::NotFound { program: name.to_string() };
        if name.contains('/') {
            let in_folder = name.strip_prefix(FOLDER).and_then(|rest| rest.strip_prefix('/'));
            let path = self.base.join(self.mounts.folder.as_ref().and(in_folder).unwrap_or(name));
            if !is_executable(&path) {
                let path = path.canonicalize().map_err(|_| not_found())?;
                return Err(ResolveError::NotExecutable { path });
            }
            self.allow(&path);
            return resolve_shim(with_canonical_parent(&path), &self.base);
        }
        let folders = std::env::split_paths(&self.search_path);
        let mut paths = folders.map(|folder| self.base.join(folder).join(name)).enumerate();
        let (place, path) = paths.find(|(_, path)| is_executable(path)).ok_or_else(not_found)?;
        let path = with_canonical_parent(&resolve_shim(path, &self.base)?);
        self.path.insert((place, parent(&path).into()));
        Ok(path)
    }

    /// Makes a program and its needs readable, and returns its path.
    fn add_program(&mut self, name: &str, depth: usize) -> Result<PathBuf> {
        let path = self.find(name)?;
        let target = path.canonicalize().map_err(unreadable(&path))?;
        let file = File::open(&target).map_err(unreadable(&path))?;
        let read = |offset, length| read_at(&file, offset, length).unwrap_or_default();
        self.allow(&path);
        self.add_installation(parent(&path));
        self.add_installation(parent(&target));
        match Format::parse(&read) {
            None => return Err(ResolveError::UnknownFormat { path }),
            Some(Format::Elf(elf)) => {
                let origin = to_text(parent(&target))?;
                let folders = elf.run_path(&read).unwrap_or_default();
                let folders = folders.replace("${ORIGIN}", &origin).replace("$ORIGIN", &origin);
                folders.split(':').for_each(|folder| self.allow(Path::new(folder)));
                if let Some(interpreter) = &elf.interpreter {
                    self.find(interpreter)?;
                }
            }
            Some(Format::Script(words)) => self.add_script(&target, &words, depth)?,
        }
        if file_name(&path).starts_with("python") {
            self.add_python_packages(parent(parent(&path)));
        }
        Ok(path)
    }

    fn add_installation(&mut self, programs: &Path) {
        if ["bin", "sbin"].contains(&file_name(programs))
            && self.installations.insert(programs.into())
        {
            self.allow(programs);
            INSTALLATION.iter().for_each(|name| self.allow(&programs.with_file_name(name)));
        }
    }

    fn add_script(&mut self, script: &Path, words: &[String], depth: usize) -> Result<()> {
        let bad = || ResolveError::BadInterpreter { script: script.into(), line: words.join(" ") };
        let name = match words {
            [env, argument] if env.ends_with("/env") => {
                self.find(env).map_err(|_| bad())?;
                let is_name = |word: &&str| !word.starts_with('-') && !word.contains('=');
                let splits = argument.starts_with("-S");
                argument.split(|letter| splits && letter == ' ').find(is_name)
            }
            _ => words.first().map(String::as_str).filter(|name| name.contains('/')),
        };
        let name = name.filter(|_| depth + 1 < MAX_INTERPRETERS).ok_or_else(bad)?;
        let interpreter = self.add_program(name, depth + 1).map_err(|error| match error {
            ResolveError::Shim { .. } => error,
            _ => bad(),
        })?;
        // A script imports the files beside it.
        self.allow(parent(script));
        if SHELLS.contains(&file_name(&interpreter)) {
            self.scripts.push(script.into());
            self.guess_programs(&read_script(script).unwrap_or_default());
        }
        Ok(())
    }

    /// Adds the programs that a shell script runs in every kernel model.
    fn guess_programs(&mut self, script: &str) {
        let lines = script.lines().filter(|line| !line.trim_start().starts_with('#'));
        let words = lines.flat_map(|line| line.split([' ', '\t', '"', '\'', ';', '=', '(', ')']));
        let mut previous = "exec";
        for word in words.filter(|word| !word.is_empty()) {
            if (previous == "exec" || RUNTIMES.contains(&word)) && self.guesses.insert(word.into())
            {
                // The word may be no program, or the script may never reach it.
                let _ = self.add_program(word, 0);
            }
            previous = word;
        }
    }

    /// Adds the base of a virtual environment, or else the packages of `pip install --user`.
    fn add_python_packages(&mut self, prefix: &Path) {
        self.editable.extend(editable_sources(prefix));
        self.editable.extend(editable_sources(&prefix.join("local")));
        if let Some(settings) = read_script(&prefix.join("pyvenv.cfg")) {
            let homes = settings.lines().filter_map(|line| line.strip_prefix("home = "));
            homes.for_each(|home| self.add_installation(Path::new(home)));
        } else if let Some(base) = std::env::home_dir().map(|home| home.join(".local"))
            && base.join("lib").is_dir()
        {
            self.allow(&base.join("lib"));
            self.environment.insert("PYTHONUSERBASE".into(), base.to_string_lossy().into());
            self.editable.extend(editable_sources(&base));
        }
    }

    /// Adds what earlier kernel models must not see: what lies near the folder, the other programs
    /// of scripts, and editable installs.
    fn add_surroundings(&mut self, directory: &str, program: &Path, line: &CommandLine) {
        let mut surroundings = Surroundings::new(&self.mounts, directory);
        let before = self.mounts.clone();
        self.add_started_programs(program, line);
        std::mem::take(&mut self.editable).iter().for_each(|path| self.allow(path));
        let added = self.mounts.readable.difference(&before.readable);
        surroundings.mounts.extend(added.map(|path| (path.clone(), path.clone())));
        let passages = std::mem::take(&mut self.mounts.passages);
        self.mounts = Mounts { surroundings, passages, ..before };
    }
}

/// Returns the paths that the `.pth` files and the import hooks of `pip install -e` name.
fn editable_sources(prefix: &Path) -> BTreeSet<PathBuf> {
    let list = |folder| fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    let versions = list(prefix.join("lib")).filter(|path| file_name(path).starts_with("python"));
    let sites =
        versions.flat_map(|path| ["site-packages", "dist-packages"].map(|it| path.join(it)));
    let mut sources = BTreeSet::new();
    for file in sites.flat_map(list) {
        let name = file_name(&file);
        if name.ends_with(".pth") || name.starts_with('_') && name.contains("_editable_") {
            let text = read_script(&file).unwrap_or_default();
            let paths = text.split(['\n', '\'', '"']).map(|part| Path::new(part.trim_end()));
            for path in paths.filter(|path| path.is_absolute() && path.file_name().is_some()) {
                // A hook names a single module without its extension.
                sources.extend([path.into(), path.with_extension("py")]);
            }
        }
    }
    sources
}

/// Asks a version manager which program `path` selects in `folder`, if it is one of its shims.
/// Running the shim in a node would start dozens of processes at each boot.
fn resolve_shim(path: PathBuf, folder: &Path) -> Result<PathBuf> {
    static ANSWERS: Mutex<BTreeMap<[PathBuf; 2], PathBuf>> = Mutex::new(BTreeMap::new());
    let root = parent(parent(&path));
    let manager = file_name(root).trim_start_matches('.');
    if file_name(parent(&path)) != "shims" || !VERSION_MANAGERS.contains(&manager) {
        return Ok(path);
    }
    let ask = |manager: PathBuf| {
        let mut command = std::process::Command::new(manager);
        let output = command.args(["which", file_name(&path)]).current_dir(folder).output().ok()?;
        let answer = PathBuf::from(String::from_utf8(output.stdout).ok()?.trim_end());
        is_executable(&answer).then_some(answer)
    };
    let mut answers = ANSWERS.lock().unwrap_or_else(PoisonError::into_inner);
    let key = [path.clone(), folder.into()];
    let managers = [root.join("bin").join(manager), manager.into()];
    let answer = answers.get(&key).cloned().or_else(|| managers.into_iter().find_map(ask));
    Ok(answers.entry(key).or_insert(answer.ok_or(ResolveError::Shim { path })?).clone())
}

fn read_at(mut file: &File, offset: usize, length: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(offset as u64))?;
    file.take(length as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn read_script(path: &Path) -> Option<String> {
    let file = path.is_file().then(|| File::open(path))?.ok()?;
    Some(String::from_utf8_lossy(&read_at(&file, 0, MAX_SCRIPT_SIZE).ok()?).into())
}

fn is_executable(path: &Path) -> bool {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        const EXECUTE_BITS: u32 = 0o111;
        if path.metadata().is_ok_and(|status| status.mode() & EXECUTE_BITS == 0) {
            return false;
        }
    }
    path.is_file()
}

/// Keeps a link at the end, because a virtual environment is found from the link's own place.
fn with_canonical_parent(path: &Path) -> PathBuf {
    parent(path).canonicalize().map_or(path.into(), |folder| folder.join(file_name(path)))
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

fn file_name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

fn to_text(path: &Path) -> Result<String> {
    let invalid = || ResolveError::InvalidText { text: path.to_string_lossy().into() };
    path.to_str().map(String::from).ok_or_else(invalid)
}

fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> ResolveError {
    move |source| ResolveError::Unreadable { path: path.into(), source }
}
