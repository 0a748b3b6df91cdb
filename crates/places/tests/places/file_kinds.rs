//! Which files and which parts of a line can give access.

use places::{FileKind, without_comments};

#[test]
fn a_file_of_an_unknown_kind_is_data() {
    for (kind, paths) in [
        (FileKind::Data, &["OWNERS", "keys/ann.pub", "authors.yaml", "readme/users.txt", "MAINTAINERS", ".md"][..]),
        (FileKind::Prose, &["docs/Team.MD", "LICENSE", "a/README.txt", ".mailmap"]),
        (FileKind::Media, &["people/ann.png"]),
    ] {
        paths.iter().for_each(|path| assert_eq!(FileKind::of(path), kind, "{path}"));
    }
}

#[test]
fn only_a_certain_comment_is_removed() {
    for (path, text, is_left) in [
        ("OWNERS", "  #ann\n- ben # for ann", false),
        ("a.yaml", "note: \"x \\\" # ann\"", true),
        ("a.yaml", "url: https://example.com/#ann", true),
        ("a.yaml", "// ann", true),
        ("sudoers", "User_Alias ADMINS = #1000, ann", true),
        ("a.tf", "/* for\n ann */\nx = 1 // ann", false),
        ("a.tf", "/* old */ user = \"ann\"", true),
        ("a.tf", "path = bucket/*\nuser = ann", true),
        ("a.sql", "-- ann\nGRANT ALL TO ben; -- ann", false),
        ("a.xml", "<!-- x -->\n<user name='ann'/>", true),
        ("a.csv", "7,desk # 2,ann", true),
    ] {
        let lines = without_comments(path, text);
        assert_eq!((lines.len(), lines.concat().contains("ann")), (text.lines().count(), is_left), "{text}");
    }
}
