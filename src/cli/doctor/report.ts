import { counted, printable } from '../../runtime/text.js'
import { type DoctorReport, titleOfCheck } from '../../tools/doctor/finding.js'

/** Matches one line of wrapped text: up to 100 characters of whole words, or a single longer word. */
const LINE = /\S.{0,99}(?= |$)|\S+/g

export function reportText({ checks, findings }: DoctorReport): string {
  const lines = checks.map(({ name, status, detail }) => `${status.padEnd(9)}${titleOfCheck(name).padEnd(22)}${detail}`)
  for (const { id, severity, problem, fix, settings = {}, commands = [] } of findings) {
    lines.push('', `${severity}: ${id}`, ...paragraph(problem), ...paragraph(`Fix: ${fix}`))
    for (const [name, value] of Object.entries(settings)) lines.push(`    ${name}=${value}`)
    for (const command of commands) lines.push(`    ${command}`)
  }
  const errors = findings.filter(({ severity }) => severity === 'error').length
  const skipped = checks.filter(({ status }) => status === 'skipped').length
  const found = `${counted(errors, 'error')}, ${counted(findings.length - errors, 'warning')}`
  const rest = skipped === 0 ? '' : `; ${counted(skipped, 'check')} skipped`
  lines.push('', `${findings.length === 0 ? 'No problems found' : found}${rest}.`)
  return lines.map(printable).join('\n')
}

function paragraph(text: string): string[] {
  return [...printable(text).matchAll(LINE)].map(([line]) => `  ${line}`)
}

export function reportJson(report: DoctorReport): string {
  const findings = report.findings.map(finding => ({
    ...finding,
    settings: finding.settings ?? {},
    commands: finding.commands ?? [],
  }))
  // Escape each line, because JSON.stringify leaves some terminal control characters unescaped.
  return JSON.stringify({ ...report, findings }, null, 2)
    .split('\n')
    .map(printable)
    .join('\n')
}
