// A valid Linux hostname, of up to 64 characters.

export const HOSTNAME = /^[A-Za-z0-9][\w.-]{0,63}$/;
