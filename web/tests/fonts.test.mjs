// Chinese on a computer without a Chinese font: the page brings one, but English readers don't download it.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { PATIENCE, folder, newPage } from './page.mjs';
import { fresh, suite } from './suite.mjs';

// Hides all fonts of this computer that have the character 中 from the browser. Their language is no reliable sign:
// Droid Sans Fallback has Chinese characters, but a rule for zh-cn does not hide it.
process.env.FONTCONFIG_FILE = join(folder('fonts'), 'fonts.conf');
writeFileSync(
  process.env.FONTCONFIG_FILE,
  `<?xml version="1.0"?>
<!DOCTYPE fontconfig SYSTEM "fonts.dtd">
<fontconfig>
  <include>/etc/fonts/fonts.conf</include>
  <selectfont><rejectfont><pattern><patelt name="charset"><charset><int>0x4E2D</int></charset></patelt></pattern></rejectfont></selectfont>
</fontconfig>
`,
);
const on = suite();

// The number of visible characters in these elements that are drawn with the page's Chinese fonts.
async function chineseGlyphs(lab, selector) {
  const devtools = await lab.context.newCDPSession(lab.page);
  await devtools.send('DOM.enable');
  await devtools.send('CSS.enable');
  const { root } = await devtools.send('DOM.getDocument');
  const { nodeIds } = await devtools.send('DOM.querySelectorAll', { nodeId: root.nodeId, selector });
  let glyphs = 0;
  for (const nodeId of nodeIds) {
    const { fonts } = await devtools.send('CSS.getPlatformFontsForNode', { nodeId });
    for (const font of fonts) if (font.isCustomFont && font.familyName === 'Noto Sans SC') glyphs += font.glyphCount;
  }
  await devtools.detach();
  return glyphs;
}

// The names of the Chinese fonts that the page has asked for.
function downloads(lab) {
  return lab.page.evaluate(() => {
    const names = performance.getEntriesByType('resource').map((entry) => entry.name.split('/').pop());
    return [...new Set(names)].filter((name) => name.startsWith('noto')).sort();
  });
}

// Playwright's own waitForFunction takes any promise for success, whatever its value.
async function eventually(what, holds) {
  for (const deadline = Date.now() + PATIENCE; !(await holds()); await setTimeout(50)) assert.ok(Date.now() < deadline, `not within ${PATIENCE / 1000} s: ${what}`);
}

test('the English version shows the button 中文 and loads only the small font for it', async () => {
  const lab = await fresh(on, { hash: '#/?paused' });
  await lab.page.waitForFunction(() => document.documentElement.dataset.kept === 'true');
  await lab.press('Menu');
  await eventually('the button has its font', async () => (await chineseGlyphs(lab, 'button[lang="zh-CN"]')) === 2);
  assert.deepEqual(await downloads(lab), ['noto-sans-sc-button.woff2']);
});

test('the Chinese version is readable, also without a network after the first visit', async () => {
  const lab = await fresh(on, { hash: '#/?paused', before: () => localStorage.setItem('zebu-language', 'zh-CN') });
  const readable = async () => {
    const characters = (await lab.page.locator('.head-entries button').allInnerTexts()).join('').match(/\p{Script=Han}/gu);
    assert.ok(characters.length >= 8);
    await eventually('each character has the font', async () => (await chineseGlyphs(lab, '.head-entries button')) === characters.length);
  };
  await readable();
  await lab.page.waitForFunction(() => document.documentElement.dataset.kept === 'true');
  for (const font of ['noto-sans-sc-button.woff2', 'noto-sans-sc.woff2']) {
    await eventually(`${font} is kept`, () => lab.page.evaluate((name) => caches.match(`./fonts/${name}`).then(Boolean), font));
  }
  await lab.context.setOffline(true);
  await lab.page.reload();
  await lab.page.getByTestId('servers').locator('[data-server]').first().waitFor({ state: 'attached' });
  await readable();
  await lab.context.setOffline(false);
});

test('the first picture waits neither for fonts nor for the other lessons', async () => {
  const page = await newPage(on.browser, { serviceWorkers: 'block' });
  // These requests never get a response.
  await page.route(/\.(woff2|txt)$/, () => {});
  await page.goto(on.host.url, { waitUntil: 'commit' });
  await page.locator('.stage-box .drawing .server').first().waitFor();
  assert.match(await page.getByTestId('welcome').textContent(), /^Five servers keep/);
  await page.context().close();
});
