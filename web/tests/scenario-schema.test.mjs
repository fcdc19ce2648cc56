// The JSON Schema of scenario files agrees with the files, the manual and the parser. No browser is needed.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { folder, tools } from './page.mjs';

const Ajv = createRequire(join(tools, 'package.json'))('ajv');
const inProject = (path) => new URL(`../../${path}`, import.meta.url);
const read = (path) => readFileSync(inProject(path), 'utf8');
const captures = (text, pattern) => [...text.matchAll(pattern)].map((match) => match[1]);

const schema = JSON.parse(read('core/scenario-file/scenario.schema.json'));
const ajv = new Ajv({ strictTypes: true, strictTuples: true });
const isValid = ajv.compile(schema);

function assertValid(scenario, name) {
  assert.ok(isValid(scenario), `${name}: ${ajv.errorsText(isValid.errors)}`);
}

function run(scenario) {
  assert.ok(process.env.ZEBU, 'ZEBU names the native program');
  const file = join(folder('scenario-schema'), `${scenario.name}.json`);
  writeFileSync(file, JSON.stringify(scenario));
  return spawnSync(process.env.ZEBU, ['scenario', 'run', file], { encoding: 'utf8' });
}

test('all built-in scenarios satisfy the schema', () => {
  const names = readdirSync(inProject('static/scenarios'));
  assert.ok(names.length > 0);
  for (const name of names) assertValid(JSON.parse(read(`static/scenarios/${name}`)), name);
});

test('a lesson from a released editor satisfies the schema', () => {
  const { link } = JSON.parse(read('web/model/released/saved.json')).lesson;
  const saved = JSON.parse(Buffer.from(link.replace('#/r/', ''), 'base64url'));
  assertValid(saved.f, 'the lesson in the link');
});

for (const page of ['docs/scenarios.md', 'docs/scenarios.zh-CN.md']) {
  test(`the examples of ${page} satisfy the schema, and pass without a warning`, () => {
    const examples = captures(read(page), /```json\n(.*?)```/gs).map((text) => JSON.parse(text));
    assert.ok(examples.length > 0);

    for (const example of examples) {
      assertValid(example, example.name);
      const { status, stdout, stderr } = run(example);
      assert.deepEqual({ status, stderr }, { status: 0, stderr: '' }, stdout);
    }
  });
}

test('the schema marks typical mistakes', () => {
  const step = { note: 'Time has passed.', do: { run: { ms: 1 } } };
  const right = { name: 'right', title: 'Right', world: {}, steps: [step] };
  const inStep = (fields) => ({ steps: [{ ...step, ...fields }] });
  const mistakes = {
    'no title': { title: undefined },
    'neither world nor deployment': { world: undefined },
    'a field that the parser refuses': { $schema: 'scenario.schema.json' },
    'a misspelt setting': { world: { server: 3 } },
    'a number in quotes': { world: { servers: '3' } },
    'an unknown language': { title: { de: 'Falsch' } },
    'a misspelt field': inStep({ ntoe: 'Wrong' }),
    'no action': inStep({ do: {} }),
    'two actions': inStep({ do: { run: { ms: 1 }, expect: 'safe' } }),
    'an action outside press': inStep({ do: { kill: 1 } }),
    'no time limit': inStep({ do: { until: { condition: 'agreed' } } }),
    'a negative time': inStep({ do: { run: { ms: -1 } } }),
    'an unknown role': inStep({ do: { press: { kill: 'master' } } }),
    'a client in lower case': inStep({ do: { press: { 'kill-client': 'a' } } }),
    'a wrong zxid in a nested condition': inStep({ do: { expect: { not: { logged: { at: 1, zxid: '1.4' } } } } }),
    'an unknown view': inStep({ show: { view: 'znodes' } }),
    'an unknown part': inStep({ show: { parts: ['tree'] } }),
  };

  assertValid(right, 'the file without mistakes');
  for (const [name, fields] of Object.entries(mistakes)) assert.ok(!isValid({ ...right, ...fields }), name);
});

// Its fields and constants, and the fields of its variants. References are not followed.
function namesInSchema(definition) {
  const fields = Object.entries(definition.properties ?? {});
  return [
    ...(definition.enum ?? [definition.const]).filter((value) => typeof value === 'string'),
    ...(definition.anyOf ?? []).flatMap(namesInSchema),
    ...fields.flatMap(([name, field]) => [name, ...Object.keys(field.properties ?? {}).map((inner) => `${name}.${inner}`)]),
  ];
}

// The same names, as serde derives them from a type that rustfmt has laid out.
function namesInRust(type, path) {
  const declaration = new RegExp(`((?:#\\[.*\\n)+)(?:pub )?(?:struct|enum) ${type} \\{([^]*?)\\n\\}`).exec(read(path));
  assert.ok(declaration, `${path} declares ${type}`);
  const [, attributes, body] = declaration;
  const spell = (name) => (attributes.includes('UPPERCASE') ? name.toUpperCase() : name.replace(/\B[A-Z]/g, '-$&').toLowerCase());

  const code = body.replace(/\/\/.*|pub(\(\w+\))? |#\[serde\(skip\)\]\n.*/g, '');
  const members = code.matchAll(/(?:rename = "(?<renamed>[^"]+)".*\n)?^ {4}(?<own>\w+)(?<fields> \{[^}]*\})?/gm);
  return [...members].flatMap(({ groups: { renamed, own, fields = '' } }) => {
    const name = renamed ?? spell(own);
    return [name, ...captures(fields, /(\w+): /g).map((field) => `${name}.${field}`)];
  });
}

test('each definition has exactly the fields and variants of the Rust type that its $comment names', () => {
  const definitions = Object.entries({ file: schema, ...schema.definitions });
  const withoutType = definitions.filter(([, definition]) => !definition.$comment).map(([name]) => name);
  assert.deepEqual(withoutType.sort(), ['client-index', 'client-name', 'duration', 'progress', 'role', 'servers', 'show', 'text', 'zxid']);

  for (const [name, definition] of definitions) {
    if (withoutType.includes(name)) continue;
    const [type, path] = definition.$comment.split(' in ');
    assert.deepEqual(new Set(namesInSchema(definition)), new Set(namesInRust(type, path)));
  }
});

test('the schema has exactly the names that the parser keeps in lists of its own', () => {
  const { show, servers, role, progress } = schema.definitions;
  const listed = (path, list, item) => captures(list.exec(read(path))[0], item);
  const lists = [
    [show, listed('web/model/src/lessons/storyboard.rs', /match field.*?unknown =>/s, /"(\w+)" =>/g)],
    [show.properties.view, listed('core/scenario-file/src/names.rs', /const VIEWS.*?\];/s, /"(.+?)"/g)],
    [show.properties.parts.items, listed('web/model/src/action/view.rs', /const NAMES.*?\];/s, /"(.+?)"/g)],
    [servers, listed('core/sim/src/scenario/mod.rs', /FromStr for Selector.*?_ =>/s, /"(\w+)" =>/g)],
    [role, listed('core/sim/src/sim/view/protocol.rs', / Role \{.*?\}/s, /= "(.+?)"/g)],
    [progress, listed('core/sim/src/sim/view/protocol.rs', / Stage \{.*?\}/s, /= "(.+?)"/g)],
    [schema.properties.bug, listed('core/sim/src/sim/published_bug.rs', /fn name\(.*?\}/s, /"(.+?)"/g)],
    [schema.properties.deployment, listed('core/sim/src/sim/deployment/presets.rs', /fn name\(.*?\}/s, /"(.+?)"/g)],
  ];

  for (const [definition, names] of lists) assert.deepEqual(new Set(namesInSchema(definition)), new Set(names));
});
