//! Orders the functions of a WebAssembly module so that it compresses better. No instruction changes.
//!
//! gzip only finds repetitions within 32 KB, and a Rust program has many similar functions that are far apart.

use std::convert::Infallible;

use anyhow::Result;
use wasm_encoder::reencode::{Error, Reencode};
use wasm_encoder::{CodeSection, FunctionSection, Module};
use wasmparser::{CodeSectionReader, FunctionSectionReader, Parser, Payload, TypeRef};

use crate::similarity;

/// The same module with similar functions next to each other.
///
/// # Errors
/// The bytes are not a WebAssembly module.
pub fn functions(wasm: &[u8]) -> Result<Vec<u8>> {
    let (mut imported, mut bodies) = (0, Vec::new());
    for payload in Parser::new(0).parse_all(wasm) {
        match payload? {
            Payload::ImportSection(imports) => {
                for import in imports.into_imports() {
                    imported += u32::from(matches!(import?.ty, TypeRef::Func(_) | TypeRef::FuncExact(_)));
                }
            }
            Payload::CodeSectionEntry(body) => bodies.push(body.as_bytes()),
            _ => {}
        }
    }
    let order = similarity::order(&bodies);
    let mut new_indices = vec![0; order.len()];
    for (new, old) in (imported..).zip(&order) {
        new_indices[*old] = new;
    }
    let mut module = Module::new();
    Reorder { imported, order, new_indices }.parse_core_module(&mut module, Parser::new(0), wasm)?;
    Ok(module.finish())
}

struct Reorder {
    /// The number of imported functions. They have the first indices and keep them.
    imported: u32,
    /// The old positions of the module's own functions, in their new order.
    order: Vec<usize>,
    /// The new index of the function at each old position.
    new_indices: Vec<u32>,
}

impl Reencode for Reorder {
    type Error = Infallible;

    fn function_index(&mut self, index: u32) -> Result<u32, Error> {
        Ok(index.checked_sub(self.imported).map_or(index, |position| self.new_indices[position as usize]))
    }

    fn parse_function_section(
        &mut self,
        out: &mut FunctionSection,
        section: FunctionSectionReader<'_>,
    ) -> Result<(), Error> {
        let types = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        for position in &self.order {
            out.function(types[*position]);
        }
        Ok(())
    }

    fn parse_code_section(&mut self, out: &mut CodeSection, section: CodeSectionReader<'_>) -> Result<(), Error> {
        let bodies = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.order.clone().into_iter().try_for_each(|position| self.parse_function_body(out, bodies[position].clone()))
    }
}

#[cfg(test)]
mod tests {
    use wasm_encoder::{EntityType, ExportKind, ExportSection, Function, ImportSection, TypeSection, ValType};

    use super::*;

    /// A module that imports function 0. Each function is given as its type and the function that it calls.
    fn module(own: [(u32, u32); 2], exported: u32) -> Vec<u8> {
        let mut types = TypeSection::new();
        types.ty().function([], []);
        types.ty().function([ValType::I32], []);
        let (mut functions, mut code) = (FunctionSection::new(), CodeSection::new());
        for (ty, called) in own {
            let mut body = Function::new([]);
            body.instructions().call(called).end();
            functions.function(ty);
            code.function(&body);
        }
        let mut module = Module::new();
        module.section(&types).section(ImportSection::new().import("page", "log", EntityType::Function(0)));
        module.section(&functions).section(ExportSection::new().export("main", ExportKind::Func, exported));
        module.section(&code);
        module.finish()
    }

    #[test]
    fn calls_types_and_exports_follow_their_functions() {
        assert_eq!(functions(&module([(0, 0), (1, 1)], 2)).unwrap(), module([(1, 2), (0, 0)], 1));
    }

    #[test]
    fn other_files_are_refused() {
        assert!(functions(b"<html>").is_err());
    }
}
