/**
 * Starts the lab, and then loads the other language and the other lessons. `cargo xtask lab` puts this function into the page.
 * @param {{ script: string, code: string, scenarios: string, chinese: string }} files The address of each file.
 * @returns {Promise<void>}
 */
export async function load({ script, code, scenarios, chinese }) {
  // Measurements find the program by these names.
  Object.assign(window, { zebuFiles: [script, code] });

  const program = fetch(code);
  // This only saves time. The program decides on the language, and waits if it needs these texts.
  const early = navigator.language.startsWith('zh') ? text(chinese) : undefined;
  const { default: start } = await import(script);
  await start({ module_or_path: program });

  const lessons = text(scenarios);
  try {
    Object.assign(window, { zebuChinese: await (early ?? text(chinese)) });
    dispatchEvent(new Event('zebu-chinese'));
  } finally {
    // Exercises are made in both languages, so the lessons come last.
    Object.assign(window, { zebuScenarios: await lessons });
    dispatchEvent(new Event('zebu-scenarios'));
  }
}

/**
 * @param {string} address
 * @returns {Promise<string>}
 */
async function text(address) {
  const response = await fetch(address);
  if (!response.ok) throw new Error(`${address} can't be loaded: ${response.status}`);
  return response.text();
}
