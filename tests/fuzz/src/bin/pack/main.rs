//! Reads any answer to a fetch, and lists and compares its trees.
//!
//! Random bytes pass no checksum, and name no other object. So each input is also read as the description of a pack: see [`describe`].

#![no_main]

mod forge;
#[path = "../../../../../adapters/src/forge/gitea/pack/objects.rs"]
mod objects;

use std::io::Write;

use flate2::Compression;
use flate2::write::ZlibEncoder;

use forge::Depth;
use forge::git::object_id;
use objects::Objects;

const NEXT_OBJECT: u8 = 0xfc;
const ID_AS_TEXT: u8 = 0xfd;
const ID_AS_BYTES: u8 = 0xfe;
/// With more trees that repeat one another, most runs would only reach the reader's limits, which takes seconds.
const OBJECTS_MAX: usize = 6;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    Objects::of(input).into_texts();

    let (answer, ids) = describe(input);
    let objects = Objects::of(&answer);
    for id in &ids {
        let entries = objects.list(id, "apps/", Depth::All).unwrap_or_default();
        assert!(entries.iter().all(|entry| entry.path.starts_with("apps/")));
        assert!(objects.differences(id, id).is_none_or(|files| files.is_empty()));
    }
    for pair in ids.windows(2) {
        let count = |before: &str, after: &str| objects.differences(before, after).map(|files| files.len());
        assert_eq!(count(&pair[0], &pair[1]), count(&pair[1], &pair[0]));
    }
    objects.into_texts();
});

/// The answer with the described objects, and their ids. Each object begins with its header. The object before a delta is its base.
fn describe(input: &[u8]) -> (Vec<u8>, Vec<String>) {
    let mut pack = b"PACK\0\0\0\x02\0\0\0\0".to_vec();
    let mut ids: Vec<String> = Vec::new();
    for object in input.split(|byte| *byte == NEXT_OBJECT).take(OBJECTS_MAX) {
        let Some((&header, described)) = object.split_first() else { continue };
        let content = with_ids(described, &ids);

        pack.push(header);
        match (header >> 4) & 7 {
            1 => ids.push(object_id("commit", &content)),
            2 => ids.push(object_id("tree", &content)),
            3 => ids.push(object_id("blob", &content)),
            _ => pack.extend(ids.last().map(|id| bytes_of(id)).unwrap_or_default()),
        }
        let mut encoder = ZlibEncoder::new(&mut pack, Compression::none());
        encoder.write_all(&content).and_then(|()| encoder.try_finish()).expect("it is in memory");
    }
    pack.extend([0; 20]);

    let lines = pack.chunks(1_000).flat_map(|line| [format!("{:04x}\x01", line.len() + 5).as_bytes(), line].concat());
    (lines.collect(), ids)
}

/// Replaces each mark, and the number behind it, with the id of that earlier object.
fn with_ids(mut described: &[u8], ids: &[String]) -> Vec<u8> {
    let mut content = Vec::new();
    while let Some(&byte) = described.split_off_first() {
        if matches!(byte, ID_AS_TEXT | ID_AS_BYTES)
            && let Some(id) = described.first().and_then(|number| ids.get(usize::from(*number)))
        {
            content.extend(if byte == ID_AS_TEXT { id.clone().into_bytes() } else { bytes_of(id) });
            described = &described[1..];
        } else {
            content.push(byte);
        }
    }
    content
}

fn bytes_of(id: &str) -> Vec<u8> {
    hex::decode(id).expect("an id has hexadecimal digits")
}
