/** Bits in the flags of a client's row, which CLIENT LIST shows as letters. */
export const FLAG_UNIX: number = 1 << 0;
export const FLAG_NO_EVICT: number = 1 << 1;
export const FLAG_NO_TOUCH: number = 1 << 2;
export const FLAG_READONLY: number = 1 << 3;
export const FLAG_CLOSING: number = 1 << 4;
export const FLAG_MONITOR: number = 1 << 5;
/** Its request waits, for CLIENT PAUSE to end. */
export const FLAG_BLOCKED: number = 1 << 6;
/** Reading is paused, because too much of the client's input is waiting to run. */
export const FLAG_READING_PAUSED: number = 1 << 7;
/** An unblock was requested for the waiting client. Shown instead of blocked. */
export const FLAG_UNBLOCKED: number = 1 << 8;
export const FLAG_SUBSCRIBED: number = 1 << 9;
export const FLAG_IN_MULTI: number = 1 << 10;
export const FLAG_TRACKING: number = 1 << 11;
export const FLAG_BROADCAST: number = 1 << 12;
/** CLIENT CAPA redirect; shown as a field of its own. */
export const FLAG_REDIRECTS: number = 1 << 13;
/** It uses TLS. Not shown. */
export const FLAG_SECURE: number = 1 << 14;
