//! Banks.

use splitbrain_invariants::{Bank, BankOperation, BankOutput, Keyed};

use super::{Asked, Atom, Atoms, Kind, done, ended_wrong};
use crate::Misread;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown};

/// Accounts that money moves between.
pub(in crate::objects) struct Banks {
    /// The initial balances.
    initial: Bank<Atom>,
}

impl Banks {
    pub(in crate::objects) fn new(
        initial: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Banks, Misread> {
        let what = "a bank needs its initial balances: --initial '{0 10, 1 10}'";
        let initial = initial.and_then(|initial| balances(initial, atoms));
        initial.map(|initial| Banks { initial }).ok_or_else(|| Misread::whole(what))
    }
}

/// Parses a map of balances.
fn balances(value: &Datum, atoms: &mut Atoms) -> Option<Bank<Atom>> {
    let Datum::Map(fields) = value else { return None };
    let balance = |(account, balance): &(Datum, Datum)| match balance {
        Datum::Int(balance) => Some((account_of(account, atoms), *balance)),
        _ => None,
    };
    fields.iter().map(balance).collect::<Option<Vec<_>>>().map(Bank::new)
}

/// Interns an account name. JSON keys are strings, so numeric ones are parsed.
fn account_of(name: &Datum, atoms: &mut Atoms) -> Atom {
    match name {
        Datum::Text(text) => match text.parse() {
            Ok(number) => atoms.atom(&Datum::Int(number)),
            Err(_) => atoms.atom(name),
        },
        _ => atoms.atom(name),
    }
}

impl Kind for Banks {
    type Spec = Keyed<Atom, Bank<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(self.initial.clone())
    }

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        if call.function == Function::Read {
            let operation = (key, BankOperation::Read);
            return Ok(Asked { operation, text: "read".to_string() });
        }
        if call.function != Function::Transfer {
            return Err(unknown(Object::Bank, call));
        }
        let field = |name| call.value.field(name);
        let (Some(from), Some(to), Some(Datum::Int(amount))) =
            (field("from"), field("to"), field("amount"))
        else {
            let what = format!(
                "a transfer needs two accounts and a whole number: {{:from 0, :to 1, :amount 5}}; \
                 found {}",
                call.value
            );
            return Err(Misread::at(call.begun, what));
        };
        let text = format!("transfer {amount} from {from} to {to}");
        let (from, to) = (account_of(from, atoms), account_of(to, atoms));
        let operation = BankOperation::Transfer { from, to, amount: *amount };
        Ok(Asked { operation: (key, operation), text })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<BankOutput<Atom>>, Misread> {
        if call.function != Function::Read {
            done(call, value)?;
            return Ok(Some(BankOutput::Transferred));
        }
        match value.and_then(|value| balances(value, atoms)) {
            Some(bank) => Ok(Some(BankOutput::Balances(bank.balances().clone()))),
            None => {
                let found = value.map_or("none".to_string(), Datum::to_string);
                ended_wrong(
                    call,
                    format!(
                        "a read of a bank needs the integer balance of each account as its \
                         value: {{0 10, 1 10}}; found {found}"
                    ),
                )
            }
        }
    }

    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        text(state.object(&key), atoms)
    }

    fn answer(&self, output: &BankOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            BankOutput::Balances(balances) => text(&Bank::new(balances.clone()), atoms),
            BankOutput::Transferred => "done".to_string(),
        }
    }
}

/// Formats the balances and their total, which usually reveals the bug.
fn text(bank: &Bank<Atom>, atoms: &Atoms) -> String {
    let each = bank.balances().iter();
    let each = each.map(|(account, balance)| (atoms.value(*account).clone(), Datum::Int(*balance)));
    let total: i64 = bank.balances().values().fold(0, |total, one| total.wrapping_add(*one));
    format!("{} (total {total})", Datum::map(each.collect()))
}
