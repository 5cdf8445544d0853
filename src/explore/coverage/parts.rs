//! A table of values split into parts, which counts how many would remain without each part.

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use crate::explore::coverage::Part;
use crate::explore::coverage::debug_fields::summarise;
use crate::util::lists::SharedSort;

type Set<T> = IndexSet<T, FxBuildHasher>;

/// The cell value of a missing part.
const ABSENT: u32 = 0;

/// A table with a row for each value and a column for each part.
///
/// Columns whose names are equal up to the first dot form a group, such as `role` and `role.votes`.
#[derive(Default)]
pub(in crate::explore) struct Table {
    columns: IndexMap<String, Set<String>, FxBuildHasher>,
    rows: Vec<Vec<u32>>,
}

impl Table {
    /// Adds a value, given as its parts.
    pub(in crate::explore) fn add(&mut self, parts: impl IntoIterator<Item = (String, String)>) {
        let mut row = vec![ABSENT; self.columns.len()];
        for (name, text) in parts {
            let column = self.columns.entry(name);
            let index = column.index();
            let (value, _) = column.or_default().insert_full(text);
            row.resize(row.len().max(index + 1), ABSENT);
            row[index] = value as u32 + 1;
        }
        self.rows.push(row);
    }

    /// Returns the number of distinct rows.
    pub(in crate::explore) fn distinct_rows(&self) -> usize {
        self.distinct_without(&[])
    }

    /// Returns the parts in which rows differ, starting with the one whose removal leaves the
    /// fewest.
    pub(in crate::explore) fn parts(&self) -> Vec<Part> {
        let varying: Vec<usize> =
            (0..self.columns.len()).filter(|&column| self.distinct_in(&[column]) > 1).collect();
        let mut groups: IndexMap<&str, Vec<usize>, FxBuildHasher> = IndexMap::default();
        for &column in &varying {
            let name = self.name(column);
            groups.entry(name.split('.').next().unwrap_or(name)).or_default().push(column);
        }
        let mut parts = Vec::new();
        for (group, columns) in &groups {
            parts.push(self.part(group, columns));
            let nested = columns.iter().filter(|&&column| self.name(column) != *group);
            if columns.len() > 1 {
                parts.extend(nested.map(|&column| self.part(self.name(column), &[column])));
            }
        }
        parts.shared_sort_by(|one, other| {
            (one.without, other.values, &one.name).cmp(&(other.without, one.values, &other.name))
        });
        parts
    }

    fn name(&self, column: usize) -> &str {
        self.columns.get_index(column).expect("a column").0
    }

    fn part(&self, name: &str, columns: &[usize]) -> Part {
        // In a group, the column with the group's name holds the variant.
        let named = columns.iter().find(|&&column| self.name(column) == name);
        let described = match (named, columns) {
            (Some(&column), _) | (None, &[column]) => Some(column),
            (None, _) => None,
        };
        let says = described.and_then(|column| {
            let absent = self.rows.iter().any(|row| value(row, column) == ABSENT);
            summarise(self.columns[column].iter().map(String::as_str), absent)
        });
        let values = self.distinct_in(columns);
        let without = self.distinct_without(columns);
        Part { name: name.to_string(), values, without, says }
    }

    /// Returns the number of distinct combinations of values in these columns.
    fn distinct_in(&self, columns: &[usize]) -> usize {
        let project =
            |row: &Vec<u32>| columns.iter().map(|&index| value(row, index)).collect::<Vec<_>>();
        self.rows.iter().map(project).collect::<Set<Vec<u32>>>().len()
    }

    /// Returns the number of distinct rows without these columns.
    fn distinct_without(&self, columns: &[usize]) -> usize {
        let all = 0..self.columns.len();
        let kept: Vec<usize> = all.filter(|column| !columns.contains(column)).collect();
        self.distinct_in(&kept)
    }
}

fn value(row: &[u32], column: usize) -> u32 {
    // A row lacks the columns that were added after it.
    row.get(column).copied().unwrap_or(ABSENT)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(rows: &[&[(&str, &str)]]) -> Table {
        let mut table = Table::default();
        for row in rows {
            table.add(row.iter().map(|(name, text)| ((*name).to_string(), (*text).to_string())));
        }
        table
    }

    fn parts_of(table: &Table) -> Vec<(String, usize, usize)> {
        let parts = table.parts().into_iter();
        parts.map(|part| (part.name, part.values, part.without)).collect()
    }

    fn named(name: &str, values: usize, without: usize) -> (String, usize, usize) {
        (name.to_string(), values, without)
    }

    #[test]
    fn parts_are_sorted_by_gain_and_constants_omitted() {
        let mut rows = Vec::new();
        for term in ["1", "2", "3"] {
            for vote in ["None", "Some(n0)"] {
                rows.push(vec![("name", "x"), ("term", term), ("vote", vote), ("twice", term)]);
            }
        }
        let rows: Vec<&[(&str, &str)]> = rows.iter().map(Vec::as_slice).collect();
        let table = table(&rows);
        assert_eq!(table.distinct_rows(), 6);
        // `term` and `twice` are equal, so removing either one merges no rows.
        assert_eq!(
            parts_of(&table),
            [named("vote", 2, 3), named("term", 3, 6), named("twice", 3, 6)]
        );
    }

    #[test]
    fn nested_fields_count_as_a_group_and_individually() {
        let table = table(&[
            &[("at", "1"), ("role", "Follower")],
            &[("at", "1"), ("role", "Leader"), ("role.held", "[]")],
            &[("at", "1"), ("role", "Leader"), ("role.held", "[1]")],
            &[("at", "2"), ("role", "Follower")],
        ]);
        assert_eq!(
            parts_of(&table),
            [named("role", 3, 2), named("role.held", 3, 3), named("at", 2, 3)]
        );
        let role = &table.parts()[0];
        assert_eq!(role.says.as_deref(), Some("Follower, Leader"));
    }

    #[test]
    fn single_nested_field_takes_its_parents_name() {
        let table = table(&[
            &[("log", "Log"), ("log.entries", "[]")],
            &[("log", "Log"), ("log.entries", "[7]")],
        ]);
        assert_eq!(parts_of(&table), [named("log", 2, 1)]);
        test_support::golden::pin(table.parts()[0].says.as_deref().expect("a summary"));
    }

    #[test]
    fn empty_and_uniform_tables_have_no_parts() {
        assert_eq!((table(&[]).distinct_rows(), parts_of(&table(&[]))), (0, vec![]));
        let twice = table(&[&[("a", "1")], &[("a", "1")]]);
        assert_eq!((twice.distinct_rows(), parts_of(&twice)), (1, vec![]));
    }
}
