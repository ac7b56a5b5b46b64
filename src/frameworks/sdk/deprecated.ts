// Type names from earlier releases of `tepui/sdk`.
import type { MessageInit } from "../../contract/message-init.ts";
import type { Platform, PlatformClock, PlatformFiles, PlatformTimer, TransportResponse } from "./platform.ts";
import type { OfferPreferences } from "./scheduler/offer-preferences.ts";
import type { StoreRejection, StoreWatchEvent } from "./store-types.ts";
import type { HealthCheckProbe } from "./tasks/health-check.ts";

/** @deprecated Use `MessageInit`. */
export type Given<Message> = MessageInit<Message>;

/** @deprecated Use `HealthCheckProbe`. */
export type HealthQuestion = HealthCheckProbe;

/** @deprecated Use `OfferPreferences`. */
export type OfferWishes = OfferPreferences;

/** @deprecated Use `Platform`. */
export type Outside = Platform;

/** @deprecated Use `PlatformClock`. */
export type OutsideClock = PlatformClock;

/** @deprecated Use `PlatformFiles`. */
export type OutsideFiles = PlatformFiles;

/** @deprecated Use `PlatformTimer`. */
export type OutsideTimer = PlatformTimer;

/** @deprecated Use `StoreWatchEvent`. */
export type StoreNews = StoreWatchEvent;

/** @deprecated Use `StoreRejection`. */
export type StoreRefusal = StoreRejection;

/** @deprecated Use `TransportResponse`. */
export type TransportAnswer = TransportResponse;
