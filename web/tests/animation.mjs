// Joins screenshots into an animated WebP file. The browser encodes the frames, so no other program is needed.

const HAS_ALPHA = 0x10;
const IS_ANIMATED = 0x02;

/**
 * @param {import('playwright-core').Page} page An empty page.
 * @param {{png: Buffer, ms: number}[]} frames
 * @param {{width: number, height: number}} size
 * @returns {Promise<Buffer>}
 */
export async function animatedWebp(page, frames, { width, height }) {
  const extent = [uint24(width - 1), uint24(height - 1)];
  const header = chunk('VP8X', Buffer.from([HAS_ALPHA | IS_ANIMATED, 0, 0, 0]), ...extent);
  // No background colour, and an endless loop.
  const chunks = [header, chunk('ANIM', Buffer.alloc(6))];

  for (const { png, ms } of frames) {
    const still = Buffer.from(await page.evaluate(encodeChanges, png.toString('base64')), 'base64');
    // At the top left corner, and blended with the frame before.
    chunks.push(chunk('ANMF', uint24(0), uint24(0), ...extent, uint24(ms), Buffer.alloc(1), ...imageChunks(still)));
  }
  return chunk('RIFF', Buffer.from('WEBP'), ...chunks);
}

/**
 * Runs in the page. Blocks that have not changed become transparent, which takes nearly no space.
 * @param {string} png As Base64.
 * @returns {Promise<string>} A WebP file as Base64.
 */
async function encodeChanges(png) {
  // WebP encodes blocks of this size.
  const BLOCK = 16;
  const UNNOTICED = 3;
  const QUALITY = 0.76;

  const image = Object.assign(new Image(), { src: `data:image/png;base64,${png}` });
  await image.decode();
  const canvas = Object.assign(document.createElement('canvas'), { width: image.width, height: image.height });
  const context = canvas.getContext('2d', { willReadFrequently: true });
  context.drawImage(image, 0, 0);

  window.shownBlocks ??= new Map();
  for (let y = 0; y < image.height; y += BLOCK) {
    for (let x = 0; x < image.width; x += BLOCK) {
      const { data } = context.getImageData(x, y, BLOCK, BLOCK);
      const shown = window.shownBlocks.get(`${x},${y}`);
      if (shown?.every((value, index) => Math.abs(value - data[index]) <= UNNOTICED)) context.clearRect(x, y, BLOCK, BLOCK);
      else window.shownBlocks.set(`${x},${y}`, data);
    }
  }
  return canvas.toDataURL('image/webp', QUALITY).split(',')[1];
}

/**
 * The chunks of a WebP file that hold its pixels.
 * @param {Buffer} file
 * @returns {Buffer[]}
 */
function imageChunks(file) {
  const chunks = [];
  for (let start = 12; start < file.length; ) {
    const length = file.readUInt32LE(start + 4);
    const end = start + 8 + length + (length % 2);
    if (['ALPH', 'VP8 '].includes(file.toString('ascii', start, start + 4))) chunks.push(file.subarray(start, end));
    start = end;
  }

  if (!chunks.length) throw new Error("This browser doesn't write WebP. Set ZEBU_CHROMIUM to the path of Chromium.");
  return chunks;
}

/**
 * @param {string} name
 * @param {...Buffer} parts
 * @returns {Buffer}
 */
function chunk(name, ...parts) {
  const body = Buffer.concat(parts);
  const length = Buffer.alloc(4);
  length.writeUInt32LE(body.length);
  return Buffer.concat([Buffer.from(name), length, body, Buffer.alloc(body.length % 2)]);
}

/**
 * @param {number} value
 * @returns {Buffer}
 */
function uint24(value) {
  const bytes = Buffer.alloc(3);
  bytes.writeUIntLE(value, 0, 3);
  return bytes;
}
