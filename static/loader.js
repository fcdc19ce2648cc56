/**
 * Starts the lab, and then loads the other lessons. `cargo xtask lab` puts this function into the page.
 * @param {{ script: string, code: string, scenarios: string }} files The address of each file.
 * @returns {Promise<void>}
 */
export async function load({ script, code, scenarios }) {
  // Measurements find the program by these names.
  Object.assign(window, { zebuFiles: [script, code] });

  const program = fetch(code);
  const { default: start } = await import(script);
  await start({ module_or_path: program });

  const response = await fetch(scenarios);
  if (!response.ok) throw new Error(`The scenarios can't be loaded: ${response.status}`);
  Object.assign(window, { zebuScenarios: await response.text() });
  dispatchEvent(new Event('zebu-scenarios'));
}
