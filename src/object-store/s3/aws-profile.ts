/** Reads a profile from AWS's files `config` and `credentials`. */
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { S3Error } from './s3-error.js'

export type Variables = Readonly<Record<string, string | undefined>>
/**
 * The settings of a profile. A nested setting has a name such as `s3.addressing_style`, and one of the profile's
 * `services` section has a name such as `services.s3.endpoint_url`.
 */
export type Profile = ReadonlyMap<string, string>

interface IniSection {
  readonly settings: Map<string, string>
  /** The number of the first line that is neither a valid setting nor a comment. */
  invalidLine?: number
}

/** Reads the given profile, else that of AWS_PROFILE, else the default profile, which may be absent. */
export async function readProfile(given: string | undefined, variables: Variables): Promise<Profile> {
  const chosen = given ?? (variables.AWS_PROFILE || undefined)
  // Only some of AWS's SDKs read this variable, so either choice could be the wrong identity and the wrong store.
  if (chosen === undefined && (variables.AWS_DEFAULT_PROFILE || 'default') !== 'default') {
    throw new S3Error('refused', 'AWS_DEFAULT_PROFILE is not supported; name the profile in AWS_PROFILE')
  }
  const name = chosen ?? 'default'
  const config = await readSections(variables.AWS_CONFIG_FILE, 'config', variables)
  const credentials = await readSections(variables.AWS_SHARED_CREDENTIALS_FILE, 'credentials', variables)
  const sections = [config(`profile ${name}`) ?? config(name), credentials(name)]
  if (chosen !== undefined && sections.every(section => section === undefined)) {
    throw new S3Error('refused', `the profile ${chosen} is in neither of AWS's files config and credentials`)
  }
  const profile = new Map(sections.flatMap(section => [...(section ?? [])]))
  const session = profile.get('sso_session')
  if (session !== undefined && config(`sso-session ${session}`) === undefined) {
    throw new S3Error('refused', `the profile ${name} needs the section [sso-session ${session}] in AWS's config file`)
  }
  const services = profile.has('services') ? config(`services ${profile.get('services')}`) : undefined
  for (const [key, value] of services ?? []) profile.set(`services.${key}`, value)
  return profile
}

/** Reads a file, and returns a function that finds a section. Only mistakes in the sections in use are refused. */
async function readSections(given: string | undefined, file: string, variables: Variables) {
  let path = given || join('~', '.aws', file)
  let text = ''
  try {
    path = path.replace(/^~(?=[\\/])/, () => variables.HOME || homedir())
    text = new TextDecoder().decode(await readFile(path))
  } catch (error) {
    // Ignore errors at the default path, because a service often has no readable home folder.
    if (given && (error as NodeJS.ErrnoException).code !== 'ENOENT') {
      throw new S3Error('refused', `cannot read AWS's ${file} file: ${(error as Error).message}`)
    }
  }
  // Invalid bytes may be in comments and in other sections. But in UTF-16, no section would be found.
  if (text.includes('\0')) throw new S3Error('refused', `${path} is not UTF-8 text; save it as UTF-8`)
  const sections = parseIni(text)
  return (name: string): Profile | undefined => {
    const { settings, invalidLine } = sections.get(name) ?? {}
    if (invalidLine === undefined) return settings
    // Do not quote the line, because it may have a secret.
    throw new S3Error('refused', `${path}:${invalidLine}: expected [SECTION] or NAME = VALUE, in UTF-8`)
  }
}

/** Parses an AWS file into its sections. A setting is nested if it is indented below a name without a value. */
export function parseIni(text: string): Map<string, IniSection> {
  const sections = new Map<string, IniSection>()
  let section: IniSection = { settings: new Map() }
  /** The last setting that was not nested. */
  let outer: { key: string; value: string; indent: number } | undefined
  for (const [index, whole] of text.split(/\r\n?|\n/).entries()) {
    // A command may have # or ; in its arguments.
    const line = (/^\s*credential_process\b/i.test(whole) ? whole : whole.replace(/(^|\s)[#;].*/s, '')).trim()
    if (line === '') continue
    const [, title, end] = /^\[([^\]]*)(\]?)/.exec(line) ?? []
    if (title !== undefined) {
      const words = title.trim().replace(/\s+/g, ' ')
      const name = words.replace(/ (["'])(.*)\1$/, ' $2')
      section = sections.get(name) ?? { settings: new Map() }
      sections.set(name, section)
      if (end === '') section.invalidLine ??= index + 1
      outer = undefined
      continue
    }
    if (line.includes('\ufffd')) section.invalidLine ??= index + 1
    const indent = whole.search(/\S/)
    const parent = outer !== undefined && indent > outer.indent ? outer : undefined
    if (parent?.key === 'credential_process') {
      section.settings.set(parent.key, `${section.settings.get(parent.key) ?? ''} ${line}`)
      continue
    }
    // A colon may replace the equals sign, unless it is the colon of a URL.
    const [, name, value = ''] = /^([^\s=:]+)\s*(?:=|:(?!\/\/))\s*(.*)$/s.exec(line) ?? []
    if (name === undefined) {
      // An indented line may continue a long value of another program.
      if (!parent?.value) section.invalidLine ??= index + 1
      continue
    }
    const isNested = parent?.value === ''
    const key = (isNested ? `${parent.key}.${name}` : name).toLowerCase()
    if (!isNested) outer = { key, value, indent }
    if (value !== '') section.settings.set(key, value)
  }
  return sections
}
