//! Former names, which released code may still use.

use crate::Grade;

pub mod lesson_8 {
    pub use crate::lesson_8::Bug as Mistake;
}
pub mod lesson_9 {
    pub use crate::lesson_9::Bug as Mistake;
}

#[doc(hidden)]
impl Grade {
    pub fn is_right(&self) -> bool {
        self.is_correct()
    }

    pub fn sentence(&self) -> String {
        self.description()
    }

    pub fn assert_right(&self) {
        self.assert_correct();
    }
}
