import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { check, temporaryFolder } from '../../harness/checks.js'
import { text } from '../../harness/flags.js'
import { runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { exportColumns, importCases, PAYMENT_SCHEMAS } from '../../src/serde/files/spreadsheets.js'
import { compatDirectory } from '../broker.js'
import { pythonPackages, succeeds, systemPackages } from '../cache.js'
import { versions } from '../versions.js'

const NOTES = ["'=1+1", "'-5", 'Grüße']
const DAYS = ['2025-01-31', '2025-02-01', '2025-02-02']
/** What each program must find in the exported payments: the type of each column, and then its values. */
const EXPECTED = {
  pandas: {
    'value.amount': ['float64', '12.55', '-3.25', '7.0'],
    'value.id': ['int64', '9007199254740993', '-5', '1738324800000'],
    'value.rate': ['float64', '1e-07', '-2.5e+22', 'nan'],
    'value.paid': ['bool', 'True', 'False', 'True'],
    // pandas parses dates only on request.
    'value.day': ['str', ...DAYS],
    'value.note': ['str', ...NOTES],
  },
  duckdb: {
    'value.amount': ['DOUBLE', '12.55', '-3.25', '7.0'],
    'value.id': ['BIGINT', '9007199254740993', '-5', '1738324800000'],
    'value.rate': ['DOUBLE', '1e-07', '-2.5e+22', 'None'],
    'value.paid': ['BOOLEAN', 'True', 'False', 'True'],
    'value.day': ['DATE', ...DAYS],
    'value.note': ['VARCHAR', ...NOTES],
  },
  libreoffice: {
    'value.amount': ['nnn', '12.55', '-3.25', '7'],
    // A spreadsheet keeps 15 digits.
    'value.id': ['nnn', '9007199254740990', '-5', '1738324800000'],
    'value.rate': ['nnn', '1e-07', '-2.5e+22', 'None'],
    'value.paid': ['bbb', 'True', 'False', 'True'],
    'value.day': ['ddd', ...DAYS.map(day => `${day} 00:00:00`)],
    'value.note': ['sss', ...NOTES],
  },
}

/** LibreOffice's options for CSV: the delimiter, double quotes, and UTF-8. */
const csvFilter = (delimiter: string) => `Text - txt - csv (StarCalc):${delimiter.charCodeAt(0)},34,76`
/** Further options for reading: from line 1, in US English, and with "detect special numbers", which booleans need. */
const READING = ',1,,1033,false,true'

export const suite = defineSuite({
  about: 'Exchanges files with the real pandas, DuckDB and LibreOffice.',
  flags: { keep: text('FOLDER', 'keep the files in FOLDER') },
  async run(context, { flags: { keep } }) {
    await systemPackages([{ packages: ['libreoffice-calc'], present: () => succeeds('localc', ['--version']) }])
    const { pandas, duckdb, openpyxl } = versions
    const python = await pythonPackages('spreadsheets', { pandas, duckdb, openpyxl })
    const scratch = temporaryFolder(context, 'spreadsheets')
    const cwd = resolve(keep ?? scratch)
    mkdirSync(cwd, { recursive: true })
    const options = { cwd, env: { LC_ALL: 'C.UTF-8' }, timeoutMs: 300_000 }
    const tables = (...words: string[]) =>
      runOrThrow(python, [join(compatDirectory, 'spreadsheets', 'tables.py'), ...words], options)
    const profile = `-env:UserInstallation=${pathToFileURL(join(scratch, 'profile'))}`
    const convert = (...words: string[]) =>
      runOrThrow('soffice', [profile, '--headless', '--convert-to', ...words], options)
    const readWith = async (program: string, name: string) => {
      if (program !== 'libreoffice') return JSON.parse((await tables(program, `${name}.csv`)).stdout)
      await convert('xlsx', `--infilter=${csvFilter(',')}${READING}`, `${name}.csv`)
      return JSON.parse((await tables('workbook', `${name}.xlsx`)).stdout)
    }
    await tables('write')
    await convert(`csv:${csvFilter(',')}`, 'libreoffice.xlsx', 'libreoffice-rounded.xlsx')
    await convert(`tsv:${csvFilter('\t')}`, 'libreoffice.xlsx')
    for (const [name, body] of importCases(cwd)) await check(context, name, body)
    for (const [format, schema] of Object.entries(PAYMENT_SCHEMAS)) {
      // The command writes a byte-order mark into files, so the programs must cope with one.
      writeFileSync(join(cwd, `${format}.csv`), (await exportColumns(schema)).replace(/^\ufeff?/, '\ufeff'))
      for (const [program, expected] of Object.entries(EXPECTED)) {
        await check(context, `${program} reads the columns of ${format} with their types`, async () =>
          assert.deepEqual(await readWith(program, format), expected),
        )
      }
    }
    await check(context, 'libreoffice would run a formula that is not escaped', async () => {
      writeFileSync(join(cwd, 'formula.csv'), 'note\n=1+1\n')
      assert.deepEqual(await readWith('libreoffice', 'formula'), { note: ['f', '=1+1'] })
    })
  },
})
