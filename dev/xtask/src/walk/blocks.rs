//! Executable code blocks of a page, with their expected output.

use anyhow::{Context as _, bail, ensure};

/// Marks the following code block as executable.
pub(super) const MARK: &str = "<!-- walk -->";
/// Stands for any text in an expected output.
const ANYTHING: char = '…';

/// A fenced block of shell commands.
#[derive(Debug, Eq, PartialEq)]
pub(super) struct Block {
    /// Line number of the first command, from 1.
    pub(super) line: usize,
    pub(super) script: String,
    /// Content of a block of `text` or `json` that follows immediately.
    output: Option<String>,
}

impl Block {
    /// Compares the output of the commands with the documented one.
    ///
    /// # Errors
    /// If they differ. `…` in the documented output matches any text.
    pub(super) fn check(&self, output: &str) -> anyhow::Result<()> {
        let Some(expected) = &self.output else {
            return Ok(());
        };
        let differs = |part: &str| {
            format!("the output differs at {part:?}\nexpected: {expected}\nactual: {output}")
        };
        let mut parts: Vec<&str> = expected.trim().split(ANYTHING).collect();
        let last = parts.pop().unwrap_or_default();
        let mut rest = output.trim();
        for (index, &part) in parts.iter().enumerate() {
            let found = rest.find(part).filter(|at| index > 0 || *at == 0);
            rest = &rest[found.with_context(|| differs(part))? + part.len()..];
        }
        let is_complete = rest.strip_suffix(last);
        let is_complete = is_complete.is_some_and(|left| left.is_empty() || !parts.is_empty());
        ensure!(is_complete, differs(last));
        Ok(())
    }
}

/// Returns the marked blocks in their order.
///
/// # Errors
/// A mark without a following `sh` block, or a block without an end.
pub(super) fn marked(text: &str) -> anyhow::Result<Vec<Block>> {
    let mut blocks = Vec::new();
    let mut lines = text.lines().enumerate().peekable();
    while let Some((index, line)) = lines.next() {
        if line.trim() != MARK {
            continue;
        }
        if lines
            .next()
            .is_none_or(|(_, fence)| fence.trim() != "```sh")
        {
            bail!(
                "line {}: the mark is not followed by a block of sh",
                index + 1
            );
        }
        let script = content(&mut lines).with_context(|| format!("line {}", index + 1))?;
        while lines.next_if(|(_, line)| line.trim().is_empty()).is_some() {}
        let is_output = |line: &str| matches!(line.trim(), "```text" | "```json");
        let output = lines
            .next_if(|(_, line)| is_output(line))
            .map(|_| content(&mut lines))
            .transpose()?;
        blocks.push(Block {
            line: index + 3,
            script,
            output,
        });
    }
    Ok(blocks)
}

/// Returns the lines up to the end of the current block.
fn content<'a>(lines: &mut impl Iterator<Item = (usize, &'a str)>) -> anyhow::Result<String> {
    let mut text = String::new();
    loop {
        match lines.next() {
            Some((_, "```")) => return Ok(text),
            Some((_, line)) => text.extend([line, "\n"]),
            None => bail!("the block has no end"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marked_blocks_are_found_with_their_output_and_others_are_not() {
        let text = "# A\n```sh\nno\n```\n<!-- walk -->\n```sh\na \\\n  b\n```\n\n```json\n{}\n```\n<!-- walk -->\n```sh\nc\n```\ntext";
        let blocks = marked(text).unwrap();
        let found: Vec<_> = blocks
            .iter()
            .map(|block| (block.line, &*block.script, block.output.as_deref()))
            .collect();
        assert_eq!(found, [(7, "a \\\n  b\n", Some("{}\n")), (16, "c\n", None)]);
    }

    #[test]
    fn a_mark_without_its_block_is_an_error() {
        assert!(marked("<!-- walk -->\n\n```sh\na\n```").is_err());
        assert!(marked("<!-- walk -->\n```json\n{}\n```").is_err());
        assert!(marked("<!-- walk -->\n```sh\na").is_err());
        assert!(marked("<!-- walk -->").is_err());
    }

    #[test]
    fn an_output_must_match_except_for_ellipses() {
        let with = |expected: &str| Block {
            line: 1,
            script: String::new(),
            output: Some(expected.to_owned()),
        };
        let block = with("{\"id\":\"…\",\"stock\":3}\n");
        assert!(block.check("{\"id\":\"0190\",\"stock\":3}").is_ok());
        assert!(block.check("{\"id\":\"0190\",\"stock\":4}").is_err());
        assert!(block.check("x{\"id\":\"0190\",\"stock\":3}").is_err());
        assert!(block.check("{\"id\":\"0190\",\"stock\":3}{}").is_err());
        assert!(with("{…").check("{}").is_ok());
        assert!(with("{…}").check("{\"lines\":[{}]}").is_ok());
        assert!(with("{}").check("{}{}").is_err());
    }
}
