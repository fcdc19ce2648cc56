// Live with Apache's servers, whose class path is in APACHE_CLASS_PATH. `cargo xtask compat --only live` runs this.

import { test } from 'node:test';
import { suite } from './suite.mjs';
import { compare } from './truth.mjs';

const on = suite();
const APACHE = { 11: 'apache', 22: 'apache', 33: 'apache', 44: 'apache' };

test('Live agrees with a mixed ensemble, from the AdminServer of its only Zebu server', async (context) => {
  await compare(on, context, { ...APACHE, 11: 'zebu' }, (real) => real.admin(11));
});

test('Live agrees with an ensemble of Apache servers, from one client address', async (context) => {
  await compare(on, context, APACHE, (real) => real.client(22));
});
