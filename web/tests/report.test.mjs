// Failure reports: the table equals that of `zebu explore`, and its rows open their runs.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { zebu } from './real.mjs';
import { fresh, suite } from './suite.mjs';

const on = suite();

async function open(presets) {
  // A report yields to the page with timers, which the synchronous mode would skip.
  const lab = await fresh(on, { hash: '#/?paused', synchronous: false });
  await lab.page.goto(`${on.host.url}#/explore/${presets}`);
  return lab;
}

// The cells of each row, by the link to its worst run.
async function wholeTable(page) {
  await page.locator('.report-table').waitFor({ timeout: 300_000 });
  const more = page.getByRole('button', { name: /^Show \d+ more$/ });
  while (await more.count()) await more.first().click();

  const rows = await page.locator('.report-line').evaluateAll((lines) =>
    lines.map((line) => {
      const cells = [...line.querySelectorAll('td')].map((cell) => [cell.dataset.column, cell.textContent]);
      return [line.querySelector('a').hash, Object.fromEntries(cells)];
    }),
  );
  return new Map(rows);
}

function assertRoundsTo(microseconds, text) {
  if (text === '0') return assert.equal(microseconds, 0);
  const unit = text.endsWith(' ms') ? 1e3 : 1e6;
  const lastDigit = text.includes('.') ? unit / 10 : unit;
  const difference = Math.abs(Math.round(Number.parseFloat(text) * unit) - microseconds);
  assert.ok(difference <= lastDigit / 2, `${microseconds} µs is shown as ${text}`);
}

test('the table equals that of the command line, a row opens its run, and Back returns to it', async () => {
  const { stdout } = await promisify(execFile)(zebu, ['explore', 'one-site', '--json']);
  const [expected] = JSON.parse(stdout).reports;
  const lab = await open('one-site');
  const { page } = lab;
  await lab.button('Try every failure').click();

  const table = await wholeTable(page);
  assert.equal(table.size, expected.rows.length);
  for (const row of expected.rows) {
    const cells = table.get(row.link.slice(row.link.indexOf('#')));
    assert.equal(cells.writes === 'Yes', row.keeps_taking_writes, row.failure);
    assert.deepEqual([cells.sessions, cells.elections].map(Number), [row.sessions_lost.worst, row.elections.worst]);
    assertRoundsTo(row.outage_us.median, cells.median);
    assertRoundsTo(row.outage_us.worst, cells.worst);
    assertRoundsTo(row.latency_us.worst, cells.latency);
  }
  const conclusions = await page.locator('.report-conclusions li').allTextContents();
  assert.deepEqual(conclusions.slice(0, 3), expected.conclusions.slice(0, 3));

  const link = page.getByRole('link', { name: 'Server 1 loses power' });
  const { worst } = table.get(await link.getAttribute('href'));
  await link.click();
  await page.locator('.chart-totals').first().getByText(worst).first().waitFor();

  await page.goBack();
  await page.locator('.report-line[aria-current]').getByText('Server 1 loses power').waitFor();
  assert.deepEqual(await wholeTable(page), table);
});

test('a wrong option is refused, and a long report shows progress and can be cancelled', async () => {
  const lab = await open('two-sites/tie-breaker');
  const { page } = lab;
  await page.getByLabel('Seeds, at least').fill('-1');
  await lab.button('Try every failure').click();
  await page.getByRole('alert').getByText('must be from 1 to 100').waitFor();

  await page.getByLabel('Seeds, at least').fill('100');
  await lab.button('Try every failure').click();
  await page.getByText(/^[1-9]\d* of \d+ runs$/).waitFor();
  await lab.button('Cancel').click();
  await lab.button('Try every failure').waitFor();
  assert.equal(await page.locator('.report :is(progress, table)').count(), 0);
});
