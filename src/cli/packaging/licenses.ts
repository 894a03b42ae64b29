/** Collects the license texts and copyright notices of third-party packages. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { unique } from '../../base/lists.js'
import type { ShippedPackage } from './packages.js'

/** The texts for packages that are published without one. A row no longer applies if its package changes license. */
const SUPPLIED_TEXTS = [
  // Our own LICENSE is the plain Apache text. Google's BSD text is a comment in the package's code.
  { name: /^@bufbuild\/protobuf$/, license: '(Apache-2.0 AND BSD-3-Clause)', path: 'LICENSE' },
  { name: /^@aws-sdk\//, license: 'Apache-2.0', path: 'node_modules/@aws-sdk/core/LICENSE' },
  { name: /^@koromix\/koffi-/, license: 'MIT', path: 'src/cli/packaging/koffi.txt' },
]

/** A block comment that begins a line, or a run of line comments. */
const COMMENT = /^[ \t]*\/\*[\s\S]*?\*\/|(?:^[ \t]*\/\/.*\n)+/gm
const LEGAL_WORDS = /copyright|@license|SPDX-License/i

/** Returns the content of licenses.txt for the packages that are present. Throws if one has no license text. */
export function collectLicenses(packages: readonly ShippedPackage[]): string {
  return packages
    .filter(({ folder }) => existsSync(folder))
    .map(one => [`${one.name} ${one.version} (${one.license})`, ...readLicenses(one), ...readNotices(one)])
    .map(parts => `${parts.join('\n\n')}\n`)
    .join(`\n${'-'.repeat(80)}\n\n`)
}

function readLicenses({ name, version, license, folder }: ShippedPackage): string[] {
  const own = readMatching(folder, /^(licen[cs]e|copying)/i)
  if (own.length > 0) return own
  const supplied = SUPPLIED_TEXTS.find(row => row.name.test(name) && row.license === license)
  if (supplied !== undefined) return [readText(supplied.path)]
  throw new Error(`${name} ${version} has no license text: add one to SUPPLIED_TEXTS in src/cli/packaging/licenses.ts`)
}

/** Reads NOTICE files, and the legal comments that the bundler strips. These often name further copyright holders. */
function readNotices({ folder, bundledFiles }: ShippedPackage): string[] {
  const comments = bundledFiles.flatMap(path => `${readText(path)}\n`.match(COMMENT) ?? [])
  const legal = comments.filter(comment => LEGAL_WORDS.test(comment)).map(comment => comment.trimEnd())
  return [...readMatching(folder, /^notice/i), ...unique(legal)]
}

function readMatching(folder: string, pattern: RegExp): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(entry => !entry.isDirectory() && pattern.test(entry.name))
    .map(({ name }) => join(folder, name))
    .sort()
    .map(readText)
    .filter(text => text !== '')
}

function readText(path: string): string {
  return readFileSync(path, 'utf8').replaceAll('\r\n', '\n').trimEnd()
}
