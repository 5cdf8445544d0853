//! Numbers in a canonical form, so that equal numbers compare equal however they are written.

use std::fmt;

use super::datum::Datum;

/// A double is never printed with more significant digits than this, unless more are requested.
const MAX_DOUBLE_DIGITS: usize = 17;

/// An exact decimal number: `digits` times ten to the power of `exponent`.
pub(crate) struct Decimal {
    negative: bool,
    /// Without leading or trailing zeros. Empty for zero.
    digits: String,
    exponent: i64,
}

impl Decimal {
    pub(crate) fn parse(text: &str) -> Option<Decimal> {
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all = format!("{whole}{fraction}");
        if whole.is_empty() || !all.bytes().all(|digit| digit.is_ascii_digit()) {
            return None;
        }
        let zeros = all.len() - all.trim_end_matches('0').len();
        let exponent =
            i64::from(exponent.parse::<i32>().ok()?) + zeros as i64 - fraction.len() as i64;
        let digits = all.trim_matches('0').to_string();
        Some(if digits.is_empty() {
            Decimal { negative: false, digits, exponent: 0 }
        } else {
            Decimal { negative: text.starts_with('-'), digits, exponent }
        })
    }

    /// Returns the number times ten to the power of `places`, truncated. Returns `None` if that has
    /// more than 30 digits.
    pub(crate) fn scaled(&self, places: i64) -> Option<i128> {
        let length = (self.digits.len() as i64 + self.exponent + places).max(0);
        let digits = self.digits.bytes().chain(std::iter::repeat(b'0')).take(length as usize);
        let size = (length <= 30)
            .then(|| digits.fold(0, |all, digit| 10 * all + i128::from(digit - b'0')))?;
        Some(if self.negative { -size } else { size })
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Decimal { digits, exponent, .. } = self;
        let zeros = |count: i64| "0".repeat(count as usize);
        f.write_str(if self.negative { "-" } else { "" })?;
        match digits.len() as i64 + exponent {
            _ if digits.is_empty() => f.write_str("0.0"),
            ..-20 | 41.. => write!(f, "{digits}e{exponent}"),
            point @ ..=0 => write!(f, "0.{}{digits}", zeros(-point)),
            _ if *exponent >= 0 => write!(f, "{digits}{}.0", zeros(*exponent)),
            point => write!(f, "{}.{}", &digits[..point as usize], &digits[point as usize..]),
        }
    }
}

/// Reads a number of EDN or JSON. Integers, doubles and exact decimals (`1.5M`) are different types
/// and never equal. A token that is no number, such as `0x1f`, is kept as written.
pub(crate) fn number(token: &str) -> Datum {
    let plain = token.strip_suffix('N').unwrap_or(token);
    if let Ok(integer) = plain.parse() {
        return Datum::Int(integer);
    }
    let exact = || Some(Datum::Number(format!("{}M", Decimal::parse(token.strip_suffix('M')?)?)));
    let parsed =
        long_integer(plain).or_else(|| ratio(token)).or_else(|| double(token)).or_else(exact);
    parsed.unwrap_or_else(|| Datum::Number(token.to_string()))
}

fn long_integer(text: &str) -> Option<Datum> {
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    let ch = if text.starts_with('-') { "-" } else { "" };
    let is_integer = digits.bytes().all(|digit| digit.is_ascii_digit());
    is_integer.then(|| Datum::Number(format!("{ch}{}", digits.trim_start_matches('0'))))
}

fn ratio(text: &str) -> Option<Datum> {
    let (numerator, denominator) = text.split_once('/')?;
    let numerator = i128::from(numerator.parse::<i64>().ok()?);
    let denominator =
        i128::from(denominator.parse::<u64>().ok().filter(|denominator| *denominator > 0)?);
    let (mut divisor, mut rest) = (denominator, numerator.abs());
    while rest > 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    Some(match (numerator / divisor, denominator / divisor) {
        (whole, 1) => Datum::Int(i64::try_from(whole).ok()?),
        (numerator, denominator) => Datum::Number(format!("{numerator}/{denominator}")),
    })
}

/// Rounds to the nearest double, unless the number has more digits than a double would be printed
/// with.
fn double(text: &str) -> Option<Datum> {
    let exact = Decimal::parse(text)?;
    let fits = |double: &f64| double.is_normal() && exact.digits.len() <= MAX_DOUBLE_DIGITS;
    let rounded =
        text.parse().ok().filter(fits).and_then(|float| Decimal::parse(&format!("{float:e}")));
    Some(Datum::Number(rounded.unwrap_or(exact).to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_equal_if_they_have_the_same_type_and_value() {
        let classes: &[&[&str]] = &[
            &["1.5", "1.50", "15e-1", "+0.15E1", "1.500000000000000000000"],
            &["1.5M", "1.50M"],
            &["3/2", "6/4"],
            &["2", "+2", "2N", "4/2"],
            &["2.0", "2e0", "2."],
            &["0.0", "-0.0", "0e9"],
            &["-0.001", "-1e-3"],
            &["0.1", "0.10000000000000001"],
            &["1.00000000000000000001", "1.000000000000000000010"],
            &["1.00000000000000000002"],
            &["18446744073709551617", "+18446744073709551617N"],
            &["1e400", "10e399"],
            &["1e-400"],
            &["1/0"],
            &["0x1f"],
        ];
        for class in classes {
            for token in *class {
                assert_eq!(number(token).to_string(), class[0], "{token}");
            }
        }
    }
}
