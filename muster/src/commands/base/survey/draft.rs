//! A proposed place, with the members of the places file.

use edits::Format;
use serde::Serialize;
use serde_json::{Value, json};

/// Members without a value are left out.
#[derive(Debug, Clone, Default)]
pub struct Draft {
    pub path: String,
    pub format: Option<Format>,
    pub at: Value,
    pub entry: Option<Value>,
    pub value: Option<Value>,
    pub target: Option<String>,
    pub role: Option<String>,
    pub requires: Option<String>,
    pub except: Option<Vec<String>>,
    pub not_persons: Option<Vec<String>>,
    pub order: Option<&'static str>,
    pub anchors: Option<&'static str>,
    pub leavers: Option<Leavers>,
}

#[derive(Debug, Clone, Serialize)]
pub struct Leavers {
    pub at: Value,
    /// `None`: the list is in the files of the place.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
}

impl Draft {
    /// In the order in which people read them.
    fn members(&self) -> impl Iterator<Item = (&'static str, Value)> {
        let all = [
            ("path", json!(self.path)),
            ("format", json!(self.format)),
            ("at", json!(self.at)),
            ("entry", json!(self.entry)),
            ("value", json!(self.value)),
            ("target", json!(self.target)),
            ("role", json!(self.role)),
            ("requires", json!(self.requires)),
            ("except", json!(self.except)),
            ("not_persons", json!(self.not_persons)),
            ("order", json!(self.order)),
            ("anchors", json!(self.anchors)),
            ("leavers", json!(self.leavers)),
        ];
        all.into_iter().filter(|(_, value)| !value.is_null())
    }

    /// Puts the prefix before the name of each target.
    pub fn add_prefix(&mut self, prefix: &str) {
        self.target.get_or_insert_with(|| "{target_key}".to_owned()).insert_str(0, prefix);
        for target in self.requires.iter_mut().chain(self.except.iter_mut().flatten()) {
            target.insert_str(0, prefix);
        }
    }

    /// An item of a YAML list. Its values are written as JSON, which is also YAML.
    pub fn yaml(&self) -> String {
        let members: Vec<String> = self.members().map(|(name, value)| format!("{name}: {value}")).collect();
        format!("  - {}\n", members.join("\n    "))
    }
}

impl Serialize for Draft {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.members())
    }
}
