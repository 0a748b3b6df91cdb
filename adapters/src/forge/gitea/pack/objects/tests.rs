use std::collections::BTreeSet;
use std::io::Write;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::*;

/// The answer with these objects, each given by its header and its content.
fn answer(objects: &[(&[u8], &[u8])]) -> Vec<u8> {
    let mut pack = b"PACK\0\0\0\x02\0\0\0\0".to_vec();
    for (header, content) in objects {
        let mut encoder = flate2::write::ZlibEncoder::new(header.to_vec(), flate2::Compression::fast());
        encoder.write_all(content).expect("it is in memory");
        pack.extend(encoder.finish().expect("it is in memory"));
    }
    pack.extend([0; ID_BYTES]);
    let lines = pack.chunks(7).flat_map(|line| [format!("{:04x}\x01", line.len() + 5).as_bytes(), line].concat());
    b"000dpackfile\n".iter().copied().chain(lines).chain(*b"0000").collect()
}

fn delta_of(base: &[u8]) -> Vec<u8> {
    [vec![0x70], hex::decode(object_id("blob", base)).expect("an id")].concat()
}

#[test]
fn a_cut_answer_gives_only_whole_objects() {
    let whole = answer(&[(&[0x30], b"members: [ann]"), (&delta_of(b"members: [ann]"), b"\x0e\x0e\x90\x0a\x03ben\x91\x0d\x01")]);
    let all = BTreeSet::from(["members: [ann]".to_owned(), "members: [ben]".to_owned()]);
    assert_eq!(BTreeSet::from_iter(Objects::of(&whole).into_texts()), all);
    for end in 0..whole.len() {
        assert!(Objects::of(&whole[..end]).into_texts().iter().all(|text| all.contains(text)), "{end}");
    }
    assert!(Objects::of(b"<html>Sign in</html>").0.is_empty());
}

#[test]
fn a_small_pack_cannot_fill_the_memory() {
    let base = vec![b'a'; 0x10000];
    let copies = [vec![0, 0], vec![0x80; BYTES_MAX / base.len()]].concat();
    assert_eq!(Objects::of(&answer(&[(&[0x30], &base), (&delta_of(&base), &copies)])).0.len(), 1);
    assert_eq!(patched(&base, &[0, 0, 0], base.len()), None);
    assert_eq!(patched(&base, &[0, 0, 0x80], base.len()), Some(base));
}

fn folder(name: &str, tree: &[u8]) -> Vec<u8> {
    [format!("40000 {name}\0").into_bytes(), hex::decode(object_id("tree", tree)).expect("an id")].concat()
}

#[test]
fn nested_folders_with_long_names_cannot_fill_the_memory() {
    let name = "a".repeat(2_000);
    let mut trees = vec![Vec::new()];
    for _ in 0..1_000 {
        trees.push(folder(&name, trees.last().expect("the empty tree")));
    }
    let objects = Objects(trees.iter().map(|tree| (object_id("tree", tree), ("tree", tree.clone()))).collect());
    let count = |depth: usize| objects.list(&object_id("tree", &trees[depth]), "", Depth::All).map(|entries| entries.len());
    assert_eq!(count(100), Some(100));
    assert_eq!(count(1_000), None);
}

const BASE: &[u8] = b"members: [ann]";

/// The header and the content of an object. Many contents are parts of trees, commits and deltas.
fn object() -> impl Strategy<Value = (Vec<u8>, Vec<u8>)> {
    let header = select(vec![vec![0x10], vec![0x20], vec![0x30], vec![0x60], vec![0xb0, 0x01], delta_of(BASE)]);
    let commit = format!("tree {}", object_id("tree", b"")).into_bytes();
    let known = select(vec![folder("a", b""), commit, b"100644 a\0".to_vec(), vec![0, 0], vec![0x90, 0x0a], vec![0xff; 8]]);
    (header, vec(prop_oneof![known, vec(any::<u8>(), 0..24)], 0..6).prop_map(|parts| parts.concat()))
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_bytes_give_objects_within_the_limit(objects in vec(object(), 0..6), damages in vec(any::<(usize, u8)>(), 0..3)) {
        let mut all: Vec<(&[u8], &[u8])> = vec![(&[0x30], BASE), (&[0x20], b"")];
        all.extend(objects.iter().map(|(header, content)| (header.as_slice(), content.as_slice())));
        let mut bytes = answer(&all);
        for (at, byte) in damages {
            let at = at % bytes.len();
            bytes[at] = byte;
        }
        let read = Objects::of(&bytes);
        prop_assert!(read.0.values().map(|(_, content)| content.len()).sum::<usize>() <= BYTES_MAX);
        for id in read.0.keys() {
            let entries = read.list(id, "apps/", Depth::All).unwrap_or_default();
            prop_assert!(entries.iter().all(|entry| entry.path.starts_with("apps/")));
        }
    }
}
