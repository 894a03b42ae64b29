import { recall, remember, SharedState } from './store.js'

type Theme = 'light' | 'dark'

export const theme = new SharedState<Theme>('light')
const prefersDark = matchMedia('(prefers-color-scheme: dark)')

function systemTheme(): Theme {
  return prefersDark.matches ? 'dark' : 'light'
}

function apply(chosen: string | null): void {
  const value = chosen === 'light' || chosen === 'dark' ? chosen : systemTheme()
  document.documentElement.dataset.theme = value
  theme.set(value)
}

export function startTheme(): void {
  apply(recall('theme'))
  prefersDark.addEventListener('change', () => apply(recall('theme')))
}

/** Toggles between light and dark. If the result is the system's theme, the page follows the system again. */
export function switchTheme(): void {
  const other = theme.value === 'dark' ? 'light' : 'dark'
  remember('theme', other === systemTheme() ? null : other)
  apply(other)
}
