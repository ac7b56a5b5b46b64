// The files that need no root, but are too slow for `npm test`. CI runs them with `npm run test:main`.

export const SLOW_WITHOUT_ROOT: readonly string[] = [];
