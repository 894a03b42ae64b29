import type { Scenario } from './site.js'

export const addressScenarios: readonly Scenario[] = []
