//! The documents that contain one word of a text.

use tantivy::schema::Field;

use crate::model::{Scope, SearchError};
use crate::schema::FIELDS;
use crate::snapshot::{Docs, Snapshot};
use crate::terms::{Parts, Wanted};

/// The ways to contain a word, best first.
#[derive(Clone, Copy)]
pub(super) enum Tier {
    /// In the name, as it was typed.
    Exact,
    /// In the name, in any form.
    Name,
    Label,
    NamePrefix,
    LabelPrefix,
    Description,
    DescriptionPrefix,
}

pub(super) const TIERS: usize = Tier::DescriptionPrefix as usize + 1;
/// Shortest prefix that is looked up in descriptions, in characters. Prose has a word for nearly
/// every shorter one, such as `reduces` for `red`.
const MIN_DESCRIPTION_PREFIX: usize = 4;

/// A word with the visible documents that contain it.
pub(super) struct Word {
    pub(super) wanted: Wanted,
    /// The documents of each [`Tier`], including those of the better ones.
    pub(super) tiers: [Docs; TIERS],
    /// The documents that contain it in any field, but not just as a prefix.
    unabridged: Docs,
    /// The documents that [`Word::ignore_tags`] has moved to [`Tier::Description`].
    pub(super) only_tagged: Docs,
}

impl Word {
    pub(super) fn find(
        index: &Snapshot,
        wanted: Wanted,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        let mut tiers: [Docs; TIERS] = Default::default();
        let fields = [FIELDS.name, FIELDS.labels, FIELDS.description];
        let [name, labels, description] = find_unabridged(index, fields, &wanted, visible)?;
        let mut unabridged = &name | &labels;
        unabridged.union_with(&description);
        unabridged.intersect_with(visible);
        tiers[Tier::Exact as usize] = index.with_any(FIELDS.name, &wanted.exact)?;
        tiers[Tier::Name as usize] = name;
        tiers[Tier::Label as usize] = labels;
        tiers[Tier::Description as usize] = description;
        let has_suffix = !wanted.without_suffix.is_empty();
        if wanted.is_prefix || has_suffix {
            let prefixed = |field| with_start(index, field, &wanted);
            tiers[Tier::NamePrefix as usize] = prefixed(FIELDS.name)?;
            tiers[Tier::LabelPrefix as usize] = prefixed(FIELDS.labels)?;
            if wanted.is_last && unabridged.is_clear() {
                tiers[Tier::LabelPrefix as usize] |= find_unfinished_compound(index, &wanted)?;
            }
            let is_long = wanted.text.chars().count() >= MIN_DESCRIPTION_PREFIX;
            if has_suffix || (wanted.is_last && is_long) {
                tiers[Tier::DescriptionPrefix as usize] = prefixed(FIELDS.description)?;
            }
        }
        // Trying every split is slow, and a word that the shop's names have needs no guess.
        if tiers[Tier::Exact as usize].is_disjoint(visible) {
            add_parts_in_other_compounds(index, &wanted, &mut tiers)?;
        }
        let mut better = &Docs::new();
        for tier in &mut tiers {
            tier.intersect_with(visible);
            tier.union_with(better);
            better = tier;
        }
        Ok(Self {
            wanted,
            tiers,
            unabridged,
            only_tagged: Docs::new(),
        })
    }

    /// Finds the documents that contain it in their name, or in a label other than a marketing tag.
    pub(super) fn find_trusted(&self, index: &Snapshot) -> Result<Docs, SearchError> {
        let all = self.up_to(Tier::Label);
        let mut docs = self.up_to(Tier::Name).clone();
        if !all.is_subset(&docs) {
            docs.union_with(&with_any_form(index, FIELDS.trusted_labels, &self.wanted)?);
        }
        if !self.wanted.phrases.is_empty() && !all.is_subset(&docs) {
            let fields = [FIELDS.name, FIELDS.trusted_labels];
            let [_, labels] = find_unabridged(index, fields, &self.wanted, all)?;
            docs.union_with(&labels);
        }
        docs.intersect_with(all);
        Ok(docs)
    }

    /// Makes marketing tags count as little as descriptions. `trusted` is the result of
    /// [`Word::find_trusted`].
    pub(super) fn ignore_tags(
        &mut self,
        index: &Snapshot,
        mut trusted: Docs,
    ) -> Result<(), SearchError> {
        let mut only_tagged = self.up_to(Tier::LabelPrefix).clone();
        if trusted == *self.up_to(Tier::Label) {
            trusted.union_with(self.up_to(Tier::NamePrefix));
        } else {
            self.tiers[Tier::Label as usize].intersect_with(&trusted);
        }
        for (tier, field) in [
            (Tier::NamePrefix, FIELDS.name),
            (Tier::LabelPrefix, FIELDS.trusted_labels),
        ] {
            let docs = &mut self.tiers[tier as usize];
            if !docs.is_subset(&trusted) {
                trusted.union_with(&with_start(index, field, &self.wanted)?);
                docs.intersect_with(&trusted);
            }
        }
        only_tagged.difference_with(&trusted);
        self.only_tagged = only_tagged;
        Ok(())
    }

    /// Returns the documents that contain it in any way.
    pub(super) fn docs(&self) -> &Docs {
        self.up_to(Tier::DescriptionPrefix)
    }

    pub(super) fn up_to(&self, tier: Tier) -> &Docs {
        &self.tiers[tier as usize]
    }

    pub(super) fn within(&self, scope: Scope) -> &Docs {
        match scope {
            Scope::Labels => self.up_to(Tier::Label),
            Scope::LabelPrefixes => self.up_to(Tier::LabelPrefix),
            Scope::Descriptions => &self.unabridged,
            Scope::Everything => self.docs(),
        }
    }

    /// Returns the number of a document's best [`Tier`].
    pub(super) fn tier(&self, doc: usize) -> Option<usize> {
        // Counting is faster than searching, because it has no branch that the CPU could
        // mispredict.
        let lacking = self
            .tiers
            .iter()
            .map(|tier| usize::from(!tier.contains(doc)));
        Some(lacking.sum()).filter(|tier| *tier < TIERS)
    }

    /// Finds the documents that have it as the head of a label, including deleted ones.
    pub(super) fn find_label_heads(
        &self,
        index: &Snapshot,
        field: Field,
    ) -> Result<Docs, SearchError> {
        index.with_any(field, &index.analyzer.label_head_terms(&self.wanted.text))
    }

    /// Finds the documents that have it as the head of their name.
    pub(super) fn find_heads(&self, index: &Snapshot) -> Result<Docs, SearchError> {
        let mut docs = with_any_form(index, FIELDS.head, &self.wanted)?;
        for terms in self.wanted.phrases.iter().flatten() {
            index.add_any(FIELDS.head, terms, &mut docs)?;
        }
        docs.intersect_with(self.up_to(Tier::Name));
        Ok(docs)
    }
}

/// Finds a word in each of the fields. A phrase that is spread over several of them counts for the
/// last one.
fn find_unabridged<const N: usize>(
    index: &Snapshot,
    fields: [Field; N],
    wanted: &Wanted,
    visible: &Docs,
) -> Result<[Docs; N], SearchError> {
    let mut found = fields.map(|_| Docs::new());
    for (docs, field) in found.iter_mut().zip(fields) {
        *docs = with_any_form(index, field, wanted)?;
    }
    'phrases: for phrase in &wanted.phrases {
        // Most ways to split a word give no word at all.
        for terms in phrase {
            if !index.has_any(&fields, terms)? {
                continue 'phrases;
            }
        }
        let mut with_phrase = fields.map(|_| visible.clone());
        for terms in phrase {
            let mut with_part = index.none();
            for (docs, field) in with_phrase.iter_mut().zip(fields) {
                let mut in_field = index.with_any(field, terms)?;
                if field == FIELDS.description && !in_field.is_clear() {
                    remove_mentions(index, wanted, terms, visible, &mut in_field)?;
                }
                with_part.union_with(&in_field);
                docs.intersect_with(&with_part);
            }
        }
        for (all, docs) in found.iter_mut().zip(&with_phrase) {
            all.union_with(docs);
        }
    }
    Ok(found)
}

/// If `terms` are the last part of the wanted compound and something that the shop sells, keeps
/// only the `docs` that have it in their name. A cushion of `Samt` that suits any `Sofa` is no
/// `samtsofa`.
fn remove_mentions(
    index: &Snapshot,
    wanted: &Wanted,
    terms: &[String],
    visible: &Docs,
    docs: &mut Docs,
) -> Result<(), SearchError> {
    let mut readings = wanted.compound_parts.iter();
    if let Some(parts) = readings.find(|parts| parts.last_terms == terms)
        && !index.with_any(FIELDS.head, terms)?.is_disjoint(visible)
    {
        docs.intersect_with(&names_with_last_part(index, parts)?);
    }
    Ok(())
}

fn names_with_last_part(index: &Snapshot, parts: &Parts) -> Result<Docs, SearchError> {
    let mut docs = index.with_any(FIELDS.name, &parts.last_terms)?;
    for ending in &parts.last_endings {
        index.add_prefix(FIELDS.name, ending, &mut docs)?;
    }
    Ok(docs)
}

/// Adds the products that have the parts of a compound inside other compounds, such as a
/// "Loungesessel" with "Lederbezug" for `ledersessel`. This is a guess, so the last part must be in
/// the name, and the match counts as little as a prefix.
fn add_parts_in_other_compounds(
    index: &Snapshot,
    wanted: &Wanted,
    tiers: &mut [Docs; TIERS],
) -> Result<(), SearchError> {
    for parts in &wanted.compound_parts {
        let Some(prefix) = &parts.first_prefix else {
            continue;
        };
        let with_last = names_with_last_part(index, parts)?;
        if with_last.is_clear() {
            continue;
        }
        for (tier, field) in [
            (Tier::NamePrefix, FIELDS.name),
            (Tier::LabelPrefix, FIELDS.labels),
            (Tier::DescriptionPrefix, FIELDS.description),
        ] {
            let mut with_first = index.with_any(field, &parts.first_terms)?;
            index.add_prefix(field, prefix, &mut with_first)?;
            tiers[tier as usize] |= &with_first & &with_last;
        }
    }
    Ok(())
}

/// Finds the names and labels with the parts of a compound that is still being typed, such as
/// "Jacke Leder" for `lederjac`.
fn find_unfinished_compound(index: &Snapshot, wanted: &Wanted) -> Result<Docs, SearchError> {
    let mut docs = index.none();
    for parts in &wanted.compound_parts {
        let fields = [FIELDS.name, FIELDS.labels];
        if !index.has_any(&fields, &parts.first_terms)? {
            continue;
        }
        let mut with_first = index.none();
        let mut with_last = index.none();
        for field in fields {
            index.add_any(field, &parts.first_terms, &mut with_first)?;
            index.add_prefix(field, &parts.last, &mut with_last)?;
        }
        docs.union_with(&(&with_first & &with_last));
    }
    Ok(docs)
}

/// Finds the words that start like the wanted one: `capri` for `cap`, and `s24` for `s24+`.
fn with_start(index: &Snapshot, field: Field, wanted: &Wanted) -> Result<Docs, SearchError> {
    if wanted.is_prefix {
        index.with_prefix(field, wanted.prefix_stem.as_ref().unwrap_or(&wanted.text))
    } else {
        index.with_any(field, &wanted.without_suffix)
    }
}

fn with_any_form(index: &Snapshot, field: Field, wanted: &Wanted) -> Result<Docs, SearchError> {
    let terms = wanted
        .exact
        .iter()
        .chain(&wanted.forms)
        .chain(&wanted.joined);
    let mut docs = index.with_any(field, terms)?;
    for ending in &wanted.endings {
        index.add_prefix(field, ending, &mut docs)?;
    }
    Ok(docs)
}
