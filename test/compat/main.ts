/** npm run compat -- [SUITE] [options] */
const PATHS: Readonly<Record<string, string>> = { install: '../install', 'tiered-cluster': './tiered/cluster' }
const [name = '', ...args] = process.argv.slice(2)
if (name === '' || name.startsWith('-'))
  await (await import('./suites/main.js')).suite('npm run compat --', process.argv.slice(2))
await (await import(`${PATHS[name] ?? `./${name}`}/main.js`)).suite(`npm run compat -- ${name}`, args)
