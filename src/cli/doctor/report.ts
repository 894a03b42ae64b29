import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../runtime/node/package-version.js'
import { counted, printable } from '../../runtime/text.js'
import { type Cause, type DoctorReport, isError, titleOfCheck } from '../../tools/doctor/finding.js'

/** Matches one line of wrapped text: up to 100 characters of whole words, or a single longer word. */
const LINE = /\S.{0,99}(?= |$)|\S+/g

/** Prints the summary, the causes, and then the checks. */
export function reportText({ summary, causes, checks }: DoctorReport): string {
  const table = checks.map(({ name, status, detail }) => `${status.padEnd(9)}${titleOfCheck(name).padEnd(22)}${detail}`)
  const errors = causes.filter(isError).length
  const skipped = checks.filter(({ status }) => status === 'skipped').length
  const found = `${counted(errors, 'error')}, ${counted(causes.length - errors, 'warning')}`
  const totals = `${found}${skipped === 0 ? '' : `; ${counted(skipped, 'check')} skipped`}.`
  return [summary.text, ...causes.flatMap(causeLines), '', ...table, '', totals].map(printable).join('\n')
}

function causeLines({ id, severity, problem, consequences, steps, runbook }: Cause): string[] {
  const lines = ['', `${severity}: ${id}`, ...paragraph(problem)]
  for (const consequence of consequences) lines.push(...paragraph(consequence, '  - '))
  for (const [at, { text, settings = {}, commands = [] }] of steps.entries()) {
    lines.push(...paragraph(at === 0 ? `Fix: ${text}` : text))
    for (const [name, value] of Object.entries(settings)) lines.push(`    ${name}=${value}`)
    for (const command of commands) lines.push(`    ${command}`)
  }
  return runbook === null ? lines : [...lines, `  Runbook: ${locate(runbook)}`]
}

function paragraph(text: string, start = '  '): string[] {
  return [...printable(text).matchAll(LINE)].map(([line], at) => (at === 0 ? start : ' '.repeat(start.length)) + line)
}

/** Returns the place of a page in the installed manual. The container image has no manual, so there it is relative. */
function locate(path: string): string {
  const url = new URL(path, packageRoot())
  return existsSync(url) ? fileURLToPath(url) + url.hash : path
}

export function reportJson(report: DoctorReport): string {
  // Escape each line, because JSON.stringify leaves some terminal control characters unescaped.
  return JSON.stringify(report, null, 2).split('\n').map(printable).join('\n')
}
