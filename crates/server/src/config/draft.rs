use std::collections::BTreeMap;

use serde::Deserialize;
use stanchion_kernel::settings::Key;
use toml::{Table, Value};

use super::error::{ConfigError, Finding};
use super::{Config, conflicts, environment, file, key, limits, value};

/// The settings of all layers. A later layer overrides an earlier one; [`Draft::finish`] checks the
/// result.
#[derive(Debug, Default)]
pub struct Draft {
    /// Value and origin of each key that is set.
    settings: BTreeMap<String, (Value, String)>,
    errors: Vec<Finding>,
    warnings: Vec<Finding>,
}

impl Draft {
    /// Adds a TOML file. Messages show its name.
    #[must_use]
    pub fn file(mut self, name: &str, text: &str) -> Self {
        file::read(name, text, &mut self);
        self
    }

    /// Adds environment variables, and reads the files of those that end with `_FILE`.
    #[must_use]
    pub fn environment(mut self, variables: impl IntoIterator<Item = (String, String)>) -> Self {
        environment::read(variables, &mut self);
        self
    }

    /// Adds the value of a command-line flag for a key.
    #[must_use]
    pub fn flag(mut self, flag: &str, key: &str, text: &str) -> Self {
        self.set_text(key, text, format!("flag {flag}"));
        self
    }

    /// Adds a warning about a layer.
    #[must_use]
    pub fn warning(mut self, origin: String, message: &str) -> Self {
        let message = message.to_owned();
        self.warnings.push(Finding { origin, message });
        self
    }

    /// Whether a value contains a password or a secret.
    pub fn has_secret(&self) -> bool {
        let mut settings = self.settings.iter();
        settings.any(|(name, (value, _))| {
            key(name).is_some_and(|key| value::has_secret(value, &key.kind))
        })
    }

    /// Sets a key from a string, which is parsed by the kind of the key.
    pub(super) fn set_text(&mut self, name: &str, text: &str, origin: String) {
        let value =
            key(name).map_or_else(|| Value::from(text), |key| value::parse(text, &key.kind));
        self.set(name, value, origin);
    }

    /// Sets a key. An unknown key is an error.
    pub(super) fn set(&mut self, name: &str, value: Value, origin: String) {
        if key(name).is_some() {
            self.settings.insert(name.to_owned(), (value, origin));
        } else {
            self.error(origin, file::unknown_key(name));
        }
    }

    pub(super) fn error(&mut self, origin: String, message: String) {
        self.errors.push(Finding { origin, message });
    }

    /// Checks the settings.
    ///
    /// # Errors
    /// Returns all errors of all layers.
    pub fn finish(mut self) -> Result<Config, ConfigError> {
        if let Some((value, _)) = self.settings.get_mut("limiter.limits") {
            limits::complete_disabled(value);
        }
        for (name, (value, origin)) in &self.settings {
            let errors = key(name).map(|key| errors_of(name, key, value));
            self.errors
                .extend(errors.into_iter().flatten().map(|message| Finding {
                    origin: origin.clone(),
                    message,
                }));
        }
        let mut config = Config::default();
        if self.errors.is_empty() {
            match Config::deserialize(self.table()) {
                Ok(valid) => config = valid,
                Err(error) => self.error("configuration".to_owned(), error.message().to_owned()),
            }
            self.check_conflicts(&config);
        }
        config.warnings = self.warnings;
        if self.errors.is_empty() {
            Ok(config)
        } else {
            Err(ConfigError(self.errors))
        }
    }

    fn table(&self) -> Table {
        let mut table = Table::new();
        for (name, (value, _)) in &self.settings {
            insert(&mut table, name, value);
        }
        table
    }

    fn check_conflicts(&mut self, config: &Config) {
        let found = [
            conflicts::of_server(&config.server),
            conflicts::of_auth(&config.auth),
            config
                .oidc
                .conflict(&config.auth)
                .map(|(key, why)| (key, why.to_owned())),
            conflicts::of_database(&config.database),
            config.limiter.conflict(),
            conflicts::of_cache(&config.cache, &config.database),
        ];
        for (name, message) in found.into_iter().flatten() {
            let setting = self.settings.get(name);
            let origin = setting.map_or_else(|| "default".to_owned(), |(_, origin)| origin.clone());
            self.error(origin, format!("`{name}` {message}"));
        }
    }
}

/// Inserts a value at a path with dots.
fn insert(table: &mut Table, path: &str, value: &Value) {
    let Some((section, rest)) = path.split_once('.') else {
        table.insert(path.to_owned(), value.clone());
        return;
    };
    if let Value::Table(section) = table.entry(section).or_insert_with(|| Table::new().into()) {
        insert(section, rest, value);
    }
}

fn errors_of(name: &str, key: &Key, value: &Value) -> Vec<String> {
    if !value::is_valid(value, &key.kind) {
        let shown = value::redacted(value, &key.kind);
        return vec![format!(
            "`{}` is {shown} but must be {}",
            file::clip(name),
            key.kind
        )];
    }
    if let Some(reason) = value::url_error(value, &key.kind) {
        return vec![format!("`{}` is invalid: {reason}", file::clip(name))];
    }
    let tables = value.as_array().into_iter().flatten();
    let tables: Vec<Table> = tables.filter_map(Value::as_table).cloned().collect();
    match key.name {
        "limiter.limits" => limits::limit_errors(&tables),
        "limiter.envoy_rules" => limits::rule_error(&tables).into_iter().collect(),
        _ => Vec::new(),
    }
}
