/**
 * Points of the unit sphere, as vectors from its center.
 *
 * Whatever decides a cell uses only `+`, `-`, `*`, `/` and square roots. IEEE 754 defines those to the last bit, so an
 * index entry is the same on every machine. `Math.sin` and `Math.hypot` may change with the version of V8.
 */
export interface Vector {
  readonly x: number;
  readonly y: number;
  readonly z: number;
}

/** A legacy pair, or longitude and latitude in degrees. */
export interface Position {
  readonly x: number;
  readonly y: number;
}

/** The radius by which MongoDB turns angles into meters. */
export const EARTH_RADIUS_METERS = 6_378_100;

export const RADIANS_PER_DEGREE: number = Math.PI / 180;

/** Whether a position is a longitude and a latitude. */
export function isOnEarth({ x, y }: Position): boolean {
  return x >= -180 && x <= 180 && y >= -90 && y <= 90;
}

export function vectorOf({ x, y }: Position): Vector {
  const longitude = x * RADIANS_PER_DEGREE;
  const latitude = y * RADIANS_PER_DEGREE;
  const radius = sine(latitude, 1);
  return { x: sine(longitude, 1) * radius, y: sine(longitude, 0) * radius, z: sine(latitude, 0) };
}

/** What `Math.PI / 2` lacks of the true value. */
const QUARTER_TURN_REST = 6.123_233_995_736_766e-17;

/** The sine of an angle plus some quarter turns, by Taylor's series around the nearest quarter turn. */
function sine(radians: number, quarterTurns: number): number {
  const nearest = Math.round(radians / (Math.PI / 2));
  const rest = radians - nearest * (Math.PI / 2) - nearest * QUARTER_TURN_REST;
  const quadrant = (nearest + quarterTurns) & 3;
  const isCosine = (quadrant & 1) === 1;
  const terms = isCosine ? COSINE_TERMS : SINE_TERMS;
  const square = rest * rest;
  let sum = 0;
  for (let at = 0; at < terms.length; at++) sum = (sum + terms[at]!) * square;
  const value = isCosine ? 1 + sum : rest + rest * sum;
  return quadrant < 2 ? value : -value;
}

const SINE_TERMS = taylorTerms(3);
const COSINE_TERMS = taylorTerms(2);

/** Eight coefficients from this power on, the highest first. The ninth is below 10^-17 for an eighth of a turn. */
function taylorTerms(firstPower: number): readonly number[] {
  const terms = [];
  let factorial = 1;
  for (let power = firstPower; terms.length < 8; power += 2) {
    factorial *= -power * (power - 1);
    terms.unshift(1 / factorial);
  }
  return terms;
}

export function dot(a: Vector, b: Vector): number {
  return a.x * b.x + a.y * b.y + a.z * b.z;
}

export function cross(a: Vector, b: Vector): Vector {
  return { x: a.y * b.z - a.z * b.y, y: a.z * b.x - a.x * b.z, z: a.x * b.y - a.y * b.x };
}

/** `a + factor * b`. */
export function add(a: Vector, b: Vector, factor = 1): Vector {
  return { x: a.x + factor * b.x, y: a.y + factor * b.y, z: a.z + factor * b.z };
}

export function scale(a: Vector, factor: number): Vector {
  return { x: a.x * factor, y: a.y * factor, z: a.z * factor };
}

/** The vector of length 1 in the same direction. Zero stays zero. */
export function normalize(a: Vector): Vector {
  const square = dot(a, a);
  return square === 0 ? a : scale(a, 1 / Math.sqrt(square));
}

export function isSame(a: Vector, b: Vector): boolean {
  return a.x === b.x && a.y === b.y && a.z === b.z;
}

/** The straight distance through the sphere. It grows with the angle, and needs no trigonometry. */
export function chordBetween(a: Vector, b: Vector): number {
  const x = a.x - b.x;
  const y = a.y - b.y;
  const z = a.z - b.z;
  return Math.sqrt(x * x + y * y + z * z);
}

export function chordOfAngle(radians: number): number {
  return radians >= Math.PI ? 2 : 2 * sine(radians / 2, 0);
}

export function angleOfChord(chord: number): number {
  return 2 * Math.asin(Math.min(1, chord / 2));
}

/** In radians. It is precise also for points that are nearly opposite. */
export function angleBetween(a: Vector, b: Vector): number {
  const normal = cross(a, b);
  return Math.atan2(Math.sqrt(dot(normal, normal)), dot(a, b));
}
