//! Finds the parts of a file in which a person's name may give an access that no place reads.

use edits::{Edit, folded};

use crate::Places;
use crate::plan::{removal, removal_at};
use crate::scan::scan;
use crate::text::{Marks, Mode, SUBJECT, scalar};
use crate::walk::all_words;

/// Whether the captured person has one of these folded names.
fn is_one_of(marks: &Marks, names: &[String]) -> bool {
    marks.get(SUBJECT).and_then(scalar).is_some_and(|name| names.contains(&folded(&name)))
}

impl Places {
    /// Whether a place, a list of leavers or a record has this file.
    pub fn reads(&self, path: &str) -> bool {
        self.marks_of_path(path).next().is_some()
    }

    /// Whether the places know this file as that of the person with these folded names.
    pub fn is_own_file(&self, path: &str, names: &[String]) -> bool {
        self.marks_of_path(path).any(|marks| is_one_of(&marks, names))
    }

    fn marks_of_path(&self, path: &str) -> impl Iterator<Item = Marks> {
        self.all.iter().flat_map(move |place| {
            let all = place.path.matches(path, &Marks::new(), Mode::Path).into_iter();
            all.filter(move |marks| !place.target.fill(marks).is_ok_and(|target| place.is_excepted(&target)))
        })
    }

    /// The keys and values of a file, one on each line. It leaves out what the places know as this person's: entries, the name among the
    /// leavers, the record, and an item, key or file that is named after the person. `names` are folded.
    pub fn words_beside(&self, path: &str, text: &str, names: &[String]) -> String {
        let scan = scan(self, path, Ok(text));
        let is_own = |marks: &Marks| is_one_of(marks, names);
        let Some((first, _)) = scan.matches.first().filter(|_| !scan.matches.iter().any(|(_, marks)| is_own(marks))) else {
            return String::new();
        };
        let entries = scan.found.iter().filter(|found| is_own(&found.marks));
        let entries = entries.filter_map(|found| removal(&self.all[found.node.place], found, true));
        let parents = scan.nodes.iter().filter(|node| is_own(&node.marks)).map(|node| (&self.all[node.place], node));
        let parents = parents.filter_map(|(place, node)| Some(removal_at(place, node, place.steps_to_person(node)?)));
        let removals: Vec<Vec<Edit>> = entries.chain(parents).map(|edit| vec![edit]).collect();
        let rest = edits::apply(path, Some(text), &removals).text.unwrap_or_default();
        let mut words = String::new();
        match edits::documents_as_written(path, &rest, self.all[*first].format) {
            Ok(documents) => documents.iter().for_each(|document| all_words(document, &mut words)),
            Err(_) => words = rest,
        }
        words
    }
}
