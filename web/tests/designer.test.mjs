// The page Explore: a deployment is read, changed, kept in the address, saved and run.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { fresh, suite } from './suite.mjs';

const on = suite();

const ZOO_CFG = `tickTime=500
initLimit=10
syncLimit=5
dataDir=/secret
clientPort=2181
ssl.keyStore.password=secret
server.0=a.example.org:2888:3888
server.11=b.example.org:2888:3888
server.22=c.example.org:2888:3888`;

const site = (page, name) => page.getByRole('group', { name: `Site ${name}`, exact: true });
const server = (within, id) => within.getByRole('button', { name: `Server ${id},` });

async function open(options) {
  const lab = await fresh(on, { hash: '#/?paused', ...options });
  await lab.button('Explore').click();
  await lab.page.waitForURL(/explore\/two-sites$/);
  return lab;
}

async function enter(field, text) {
  await field.fill(text);
  await field.press('Enter');
}

test('a pasted zoo.cfg is spread over sites, survives reload and Back, and is saved without secrets', async () => {
  const lab = await open();
  const { page } = lab;
  await lab.button('Your zoo.cfg').click();
  await page.locator('textarea').fill('hello');
  await lab.button('Use this text').click();
  await page.getByRole('alert').getByText('This is not a zoo.cfg').waitFor();
  assert.equal(await page.locator('textarea').inputValue(), 'hello');

  await page.locator('textarea').fill(ZOO_CFG);
  await lab.button('Use this text').click();
  await page.getByText('The servers grant 10.0 s instead').waitFor();
  await lab.button('+ Site').click();
  await enter(site(page, 'B').getByLabel('Name of the site'), '<b>Oslo');
  assert.equal(await page.getByText('Add yours').count(), 0);
  await server(page, 0).dragTo(site(page, 'A'), { targetPosition: { x: 8, y: 8 } });
  assert.equal(await server(page, 0).getAttribute('aria-expanded'), 'false');
  await server(page, 11).dragTo(site(page, '<b>Oslo'));
  await server(page, 22).press('ArrowRight');
  await server(site(page, '<b>Oslo'), 22).and(page.locator(':focus')).waitFor();

  await enter(page.getByLabel('tickTime'), '0');
  await page.getByRole('alert').getByText('10 to 60000').waitFor();
  assert.equal(await page.getByLabel('tickTime').inputValue(), '500');

  await page.reload();
  await server(site(page, '<b>Oslo'), 22).waitFor();
  await page.goBack();
  await server(site(page, 'A'), 22).waitFor();
  const [download] = await Promise.all([page.waitForEvent('download'), lab.button('Save file').click()]);
  const saved = await readFile(await download.path(), 'utf8');
  assert.deepEqual(JSON.parse(Buffer.from(page.url().split('/').pop(), 'base64url')), JSON.parse(saved));
  assert.doesNotMatch(saved, /secret/);

  await lab.button('Run it').click();
  await page.getByTestId('servers').locator('[data-server="22"]').waitFor({ state: 'attached' });
  await page.goBack();
  await server(site(page, '<b>Oslo'), 11).waitFor();
});

test('on a phone a finger moves a server, and files replace the second deployment', async () => {
  const lab = await open({ viewport: { width: 390, height: 844 }, hasTouch: true });
  const { page } = lab;
  const devtools = await lab.context.newCDPSession(page);
  const touch = (type, ...touchPoints) => devtools.send('Input.dispatchTouchEvent', { type, touchPoints });
  const [from, to] = [await server(page, 1).boundingBox(), await server(page, 4).boundingBox()];
  await touch('touchStart', { x: from.x + 20, y: from.y + 20 });
  await touch('touchMove', { x: to.x, y: to.y });
  await touch('touchEnd');
  await server(site(page, 'B'), 1).waitFor();

  await lab.button('Compare').click();
  const second = page.locator('.design-card').nth(1);
  const dataTransfer = await page.evaluateHandle((text) => {
    const data = new DataTransfer();
    data.items.add(new File([text], 'zoo.cfg'));
    return data;
  }, ZOO_CFG);
  await second.dispatchEvent('drop', { dataTransfer });
  await server(second, 22).waitFor();

  await second.getByText('Your zoo.cfg').click();
  const buffer = Buffer.from('{"deployment": "three-regions"}');
  await page.locator('[type="file"]').setInputFiles({ name: 'scenario.json', mimeType: 'application/json', buffer });
  await page.waitForURL(/explore\/.+\/three-regions$/);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
});

test('the search of the course leads to a comparison', async () => {
  const lab = await fresh(on, { hash: '#/?paused' });
  await lab.press('Search the lessons');
  await lab.page.getByRole('searchbox').fill('data centre');
  await lab.page.getByRole('link', { name: 'Two sites or three' }).click();
  await site(lab.page, 'C').waitFor();
  assert.match(lab.page.url(), /#\/explore\/two-sites\/tie-breaker\?report$/);
});
