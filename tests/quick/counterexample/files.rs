//! Saving a file preserves symbolic links, pipes and file modes.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use splitbrain::internal::{FileLock, write_to_first_free, write_whole};
use test_support::deadline::TimedCommand;
use test_support::files::read_text;

#[test]
fn the_target_of_a_link_is_written_and_keeps_its_mode() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("kept/file.json");
    let link = folder.path().join("link.json");
    write_whole(&file, "first").expect("a new file in a new folder");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).expect("its mode");
    symlink("kept/file.json", &link).expect("a link");
    write_whole(&link, "second").expect("a file behind a link");
    assert!(fs::symlink_metadata(&link).expect("the link").is_symlink());
    assert_eq!(read_text(&file), "second");
    assert_eq!(fs::metadata(&file).expect("the file").permissions().mode() & 0o777, 0o640);
    assert_eq!(fs::read_dir(folder.path().join("kept")).expect("the folder").count(), 1);
}

#[test]
fn a_new_file_has_the_mode_of_any_other() {
    let folder = tempfile::tempdir().expect("a folder");
    let paths = ["plain", "whole", "free"].map(|name| folder.path().join(name));
    fs::write(&paths[0], "").expect("a new file");
    write_whole(&paths[1], "").expect("a new file");
    write_to_first_free([paths[2].clone()], "").expect("a new file");
    let modes = paths.map(|path| fs::metadata(path).expect("the file").permissions().mode());
    assert_eq!(modes, [modes[0]; 3]);
}

#[test]
fn a_lock_has_one_holder_at_a_time_under_any_name_and_leaves_no_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let paths = ["file", "link"].map(|name| folder.path().join(name));
    symlink("file", &paths[1]).expect("a link");
    let is_held = AtomicBool::new(false);
    let hold_often = |path| {
        for _ in 0..2_000 {
            let Some(_lock) = FileLock::try_new(path).expect("a folder") else { continue };
            assert!(!is_held.swap(true, SeqCst));
            std::thread::yield_now();
            is_held.store(false, SeqCst);
        }
    };
    std::thread::scope(|threads| {
        paths.iter().chain(&paths).for_each(|path| _ = threads.spawn(|| hold_often(path)));
    });
    assert!(FileLock::try_new(&paths[0]).expect("a folder").is_some());
    assert_eq!(fs::read_dir(&folder).expect("the folder").count(), 1);
}

#[test]
fn a_pipe_is_written_into() {
    let folder = tempfile::tempdir().expect("a folder");
    let pipe = folder.path().join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status_in_time().expect("mkfifo runs").success());
    let received = std::thread::scope(|threads| {
        let reader = threads.spawn(|| fs::read_to_string(&pipe));
        write_whole(&pipe, "a text").expect("somebody reads");
        reader.join().expect("no panic")
    });
    assert_eq!(received.expect("a text"), "a text");
}

#[test]
fn in_a_read_only_folder_no_file_is_written() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("file.json");
    let other = folder.path().join("other.json");
    write_whole(&file, "first").expect("a new file");
    let mode = |mode| fs::set_permissions(folder.path(), fs::Permissions::from_mode(mode));
    mode(0o500).expect("a mode");
    // Root ignores permissions.
    let is_read_only = fs::File::create(folder.path().join("probe")).is_err();
    assert_eq!(write_whole(&file, "second").is_err(), is_read_only);
    assert_eq!(read_text(&file), if is_read_only { "first" } else { "second" });
    assert_eq!(write_whole(&other, "new").is_err(), is_read_only);
    mode(0o700).expect("a mode");
}

#[test]
fn a_failed_write_leaves_no_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let taken = folder.path().join("taken");
    fs::create_dir(&taken).expect("a folder in its place");
    assert!(write_whole(&taken, "a text").is_err());
    assert!(write_whole(&taken.join("x".repeat(300)), "a text").is_err());
    assert_eq!(fs::read_dir(&taken).expect("the folder").count(), 0);
}
