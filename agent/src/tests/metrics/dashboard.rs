//! docs/dashboard.json, as Grafana imports it.

use std::collections::BTreeSet;

use serde_json::Value;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/dashboard.json");

/// The data source of all panels and variables: a variable that the user selects.
const SOURCE: &str = "${prometheusds}";

/// Panel types available since Grafana 8.
const KINDS: [&str; 3] = ["row", "stat", "timeseries"];

/// The width of Grafana's dashboard grid.
const COLUMNS: u64 = 24;

/// Grafana's length limit for a dashboard UID.
const ID_BYTES_MAX: usize = 40;

fn dashboard() -> Value {
    let text = std::fs::read_to_string(PATH).expect("the document");
    serde_json::from_str(&text).expect("it is JSON")
}

fn list<'a>(value: &'a Value, key: &str) -> &'a [Value] {
    value[key].as_array().unwrap_or_else(|| panic!("no list {key} in {value}"))
}

fn text<'a>(value: &'a Value, key: &str) -> &'a str {
    value[key].as_str().unwrap_or_else(|| panic!("no text {key} in {value}"))
}

/// All queries of the dashboard's panels and variables.
pub(super) fn queries() -> Vec<String> {
    let dashboard = dashboard();
    let variables = list(&dashboard["templating"], "list").iter();
    let variables = variables.filter_map(|variable| variable["query"]["query"].as_str());
    let targets = list(&dashboard, "panels").iter().filter_map(|panel| panel["targets"].as_array());
    let targets = targets.flatten().map(|target| text(target, "expr"));
    variables.chain(targets).map(str::to_owned).collect()
}

#[test]
fn dashboard_can_be_imported() {
    let dashboard = dashboard();
    assert!(dashboard["id"].is_null(), "Grafana assigns the ID");
    assert!((1..=ID_BYTES_MAX).contains(&text(&dashboard, "uid").len()));
    assert!(!text(&dashboard, "title").is_empty());
    assert!(dashboard["schemaVersion"].as_u64().is_some_and(|version| version >= 36));
    // Without `__inputs`, the import does not prompt for a data source.
    assert!(dashboard.get("__inputs").is_none());
    let variables = list(&dashboard["templating"], "list");
    let sources = variables.iter().filter(|variable| variable["type"] == "datasource");
    let names: Vec<_> = sources.map(|one| (text(one, "name"), text(one, "query"))).collect();
    assert_eq!(names, [("prometheusds", "prometheus")]);
    for variable in variables.iter().filter(|variable| variable["type"] == "query") {
        assert_eq!(variable["datasource"]["uid"], SOURCE, "{variable}");
        // Without `allValue`, "All" stands for the listed members and matches no other target's `up` or `process_*`.
        assert!(variable.get("allValue").is_none(), "{variable}");
    }
}

#[test]
fn panels_have_unique_ids_and_do_not_overlap() {
    let dashboard = dashboard();
    let (mut ids, mut cells) = (BTreeSet::new(), BTreeSet::new());
    for panel in list(&dashboard, "panels") {
        let title = text(panel, "title");
        assert!(ids.insert(panel["id"].as_u64().expect("a number")), "{title}: duplicate panel ID");
        assert!(KINDS.contains(&text(panel, "type")), "{title}");
        let [x, y, w, h] = ["x", "y", "w", "h"]
            .map(|key| panel["gridPos"][key].as_u64().unwrap_or_else(|| panic!("{title}: {key}")));
        assert!(w > 0 && h > 0 && x + w <= COLUMNS, "{title}");
        for cell in (x..x + w).flat_map(|x| (y..y + h).map(move |y| (x, y))) {
            assert!(cells.insert(cell), "{title} overlaps another panel at {cell:?}");
        }
        if panel["type"] == "row" {
            continue;
        }
        assert_eq!(panel["datasource"]["uid"], SOURCE, "{title}");
        assert!(!text(panel, "description").is_empty(), "{title}");
        let mut letters = BTreeSet::new();
        for target in list(panel, "targets") {
            assert_eq!(target["datasource"]["uid"], SOURCE, "{title}");
            assert!(letters.insert(text(target, "refId")), "{title}: duplicate refId");
        }
        assert!(!letters.is_empty(), "{title} has no query");
    }
    assert!(ids.len() > 20, "only {} panels were found", ids.len());
}
