/** Checks a JSON schema and resolves each `$ref` within it and its references. No URL is ever fetched. */
import { unescape as percentDecoded } from 'node:querystring'
import { Budget } from '../budget.js'
import { FormatError, type ResolvedReference } from '../format.js'
import { excerpt, type Json, type JsonMap, memberOf, parseJson, textOf } from '../json-text.js'
import { draftOf, FORMS, type JsonDraft, KEYWORDS, mapSchemas } from './keywords.js'
import { checkPattern } from './patterns.js'

export const SCHEMA_SYNTAX = { trailingText: true }

/** The base for relative names in a schema without `$id`. */
const DEFAULT_BASE = 'schema://registry/'
const META_SCHEMA = /^https?:\/\/json-schema\.org\//

interface Scope {
  readonly base: string
  readonly draft: JsonDraft
  /** The schema that `$ref: "#"` points to. `base` cannot identify it, because files may share an `$id`. */
  readonly resource: Json
  readonly file: Json
}

export class SchemaDocument {
  readonly root: Json
  readonly #budget = new Budget('The schema')
  readonly #scopes = new Map<Json, Scope>()
  /** The schemas that a `$ref` can name, by URL. The URL of an anchor has a fragment. */
  readonly #resources = new Map<string, Json>()
  readonly #targets = new Map<Json, Json>()
  /** The reachable subschemas and their paths. Up to draft 7, unused definitions are not validated. */
  readonly #used = new Map<Json, string>()
  #hasPatternProperties = false

  constructor(root: Json, references: readonly ResolvedReference[]) {
    this.root = root
    const draft = draftOf(root) ?? 7
    this.#add(root, DEFAULT_BASE, draft)
    const base = this.#scopes.get(root)?.base ?? DEFAULT_BASE
    for (const { name, text } of references) {
      const json = parseJson(text, SCHEMA_SYNTAX, this.#budget)
      this.#add(json, this.#locate(name, base).url, draftOf(json) ?? draft)
      this.#register(name, json)
    }
    // Confluent treats a root that is a number, a string or an array as a schema that allows everything.
    if (root === null || root instanceof Map) this.#used.set(root, '#')
    // `#check` adds subschemas to `#used`, and this loop visits those too.
    for (const [schema, path] of this.#used) this.#check(schema, path)
  }

  get hasPatternProperties(): boolean {
    return this.#hasPatternProperties
  }

  draftAt(schema: JsonMap): JsonDraft {
    return this.#scopes.get(schema)!.draft
  }

  /** Returns the target of the schema's `$ref`. */
  target(schema: Json): Json | undefined {
    return this.#targets.get(schema)
  }

  /** Returns the schema's keywords that are valid in its draft. Up to draft 7, `$ref` disables sibling keywords. */
  keywords(schema: JsonMap) {
    const draft = this.draftAt(schema)
    const id = idKeyword(draft)
    const onlyRefers = draft <= 7 && schema.has('$ref')
    return [...schema].flatMap(([name, value]) => {
      const keyword = KEYWORDS[draft].get(name)
      if (keyword === undefined || (onlyRefers && keyword.group !== 'meta')) return []
      // Like Confluent, ignore an `$id` string (`id` in draft 4) that was mistakenly placed inside `properties`.
      if (name === 'properties' && draft <= 7 && value instanceof Map && textOf(value, id) !== undefined) {
        value = new Map([...value].filter(([key]) => key !== id))
      }
      return [{ name, value, group: keyword.group, form: keyword.form }]
    })
  }

  #add(file: Json, base: string, draft: JsonDraft): void {
    this.#register(base, file)
    this.#index(file, { base, draft, resource: file, file })
  }

  #register(url: string, json: Json): void {
    if (!this.#resources.has(url)) this.#resources.set(url, json)
  }

  /** Indexes ids and anchors. It visits every object, because a JSON pointer can use any object as a schema. */
  #index(json: Json, scope: Scope): void {
    this.#budget.spend()
    if (json instanceof Map) {
      const id = textOf(json, idKeyword(scope.draft))
      if (id !== undefined) {
        const { url, fragment } = this.#locate(id, scope.base)
        const isResource = url !== scope.base && !(scope.draft <= 7 && json.has('$ref'))
        scope = { ...scope, base: url, resource: isResource ? json : scope.resource }
        this.#register(url, json)
        if (fragment !== '') this.#register(`${url}#${fragment}`, json)
      }
      for (const anchor of [textOf(json, '$anchor'), textOf(json, '$dynamicAnchor')]) {
        if (anchor !== undefined) this.#register(this.#budget.text(`${scope.base}#${anchor}`), json)
      }
      this.#scopes.set(json, scope)
    }
    if (json instanceof Map || Array.isArray(json)) for (const member of json.values()) this.#index(member, scope)
  }

  #check(schema: Json, path: string): void {
    if (typeof schema === 'boolean') return
    if (!(schema instanceof Map)) throw new FormatError(`${path}: expected a schema, found ${excerpt(schema)}`)
    this.#budget.spend(2)
    for (const { name, value, form } of this.keywords(schema)) {
      const at = `${path}/${name}`
      if (!FORMS[form](value)) throw new FormatError(`${at}: expected ${form}, found ${excerpt(value)}`)
      if (name === '$ref' || (name === '$dynamicRef' && !schema.has('$ref'))) {
        const target = this.#resolve(value as string, this.#scopes.get(schema)!)
        if (target === undefined)
          throw new FormatError(`${at}: ${excerpt(value)} is neither in the schema nor in its references`)
        this.#targets.set(schema, this.#use(target, value as string))
      }
      if (name === 'pattern') this.#checkPattern(value as string, at)
      if (name === 'patternProperties') {
        this.#hasPatternProperties = true
        for (const pattern of (value as JsonMap).keys()) this.#checkPattern(pattern, at)
      }
      mapSchemas(form, value, (inner, innerPath) => this.#use(inner, at + innerPath))
    }
  }

  #checkPattern(pattern: string, path: string): void {
    this.#budget.spend(10 + pattern.length / 4)
    checkPattern(pattern, path)
  }

  #use(schema: Json, path: string): Json {
    if (!this.#used.has(schema)) this.#used.set(schema, path)
    return schema
  }

  #resolve(reference: string, { base, draft, resource, file }: Scope): Json | undefined {
    const { name, url, fragment } = this.#locate(reference, base)
    if (name === '') {
      // Up to draft 7, also try the fragment from the file's root, as Confluent does. Some generated schemas need that.
      return this.#within(resource, fragment) ?? (draft <= 7 ? this.#within(file, fragment) : undefined)
    }
    const found = this.#resources.get(url) ?? this.#resources.get(name)
    if (found === undefined) return META_SCHEMA.test(url) ? true : undefined
    return this.#within(found, fragment)
  }

  /** Resolves a fragment within a schema. The fragment is empty, an anchor or a JSON pointer. */
  #within(resource: Json, fragment: string): Json | undefined {
    if (fragment === '') return resource
    const anchored = this.#resources.get(this.#budget.text(`${this.#scopes.get(resource)?.base}#${fragment}`))
    if (!fragment.startsWith('/')) return anchored
    this.#budget.spend(fragment.length / 8)
    let found: Json | undefined = resource
    for (const token of fragment.slice(1).split('/')) {
      const key = percentDecoded(token).replaceAll('~1', '/').replaceAll('~0', '~')
      found = Array.isArray(found) ? found[Number.parseInt(key, 10)] : memberOf(found, key)
      if (found === undefined) break
    }
    return found ?? anchored
  }

  #locate(reference: string, base: string): { name: string; url: string; fragment: string } {
    const [name = ''] = reference.split('#', 1)
    const fragment = reference.slice(name.length + 1)
    this.#budget.spend((base.length + name.length) / 16)
    if (name === '') return { name, url: base, fragment }
    // Keep the name unchanged if it cannot be resolved against the base, for example because the base is a URN.
    return { name, url: URL.canParse(name, base) ? new URL(name, base).href : name, fragment }
  }
}

function idKeyword(draft: JsonDraft): string {
  return draft === 4 ? 'id' : '$id'
}
