//! Whose cards an image is built for. An image for the wrong vendor starts, and then finds no card or uses none.

use iono_primitives::GpuModel;

/// A maker of cards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Vendor {
    Nvidia,
    Amd,
}

impl Vendor {
    /// `None` if the image does not tell. Builds for ROCm often keep NVIDIA's variables, so the name comes first.
    pub(super) fn of_image(image: &str, has_cuda_requirements: bool) -> Option<Self> {
        if has_word(image, "rocm") {
            return Some(Self::Amd);
        }
        (has_cuda_requirements || has_word(image, "cuda")).then_some(Self::Nvidia)
    }

    /// `None` for a card whose model is not known.
    pub(super) fn of_card(card: GpuModel) -> Option<Self> {
        let vendor = if card.is_amd() { Self::Amd } else { Self::Nvidia };
        (card != GpuModel::ANY).then_some(vendor)
    }

    /// What programs for its cards are built with.
    pub(super) fn toolkit(self) -> &'static str {
        match self {
            Self::Nvidia => "CUDA",
            Self::Amd => "ROCm",
        }
    }
}

/// `pytorch:2.8-cuda12.8` has the word `cuda`, and `barracuda` has not.
fn has_word(image: &str, word: &str) -> bool {
    image.split(|letter: char| !letter.is_ascii_alphabetic()).any(|part| part.eq_ignore_ascii_case(word))
}
